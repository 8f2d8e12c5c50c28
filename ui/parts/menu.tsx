/** A menu for actions that are rarely needed. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";

/** A button that opens a menu of `MenuItem`s. */
export function More({
  label,
  children,
}: {
  readonly label: string;
  readonly children: ComponentChildren;
}) {
  const isOpen = useSignal(false);
  const ref = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (!isOpen.value) return undefined;
    const close = (event: Event): void => {
      const isKey = event instanceof KeyboardEvent;
      if (isKey ? event.key === "Escape" : !ref.current?.contains(event.target as Node)) {
        isOpen.value = false;
      }
    };
    addEventListener("pointerdown", close);
    addEventListener("keydown", close);
    return () => {
      removeEventListener("pointerdown", close);
      removeEventListener("keydown", close);
    };
  }, [isOpen.value, isOpen]);
  return (
    <div class="more" ref={ref}>
      <button
        type="button"
        aria-label={label}
        aria-expanded={isOpen}
        onClick={() => {
          isOpen.value = !isOpen.value;
        }}
      >
        <svg viewBox="0 0 16 16" aria-hidden="true">
          {[2.5, 8, 13.5].map((x) => (
            <circle key={x} cx={x} cy="8" r="1.6" />
          ))}
        </svg>
      </button>
      {isOpen.value && (
        <div
          class="menu"
          onClick={() => {
            isOpen.value = false;
          }}
        >
          {children}
        </div>
      )}
    </div>
  );
}

/** An entry of the menu. */
export function MenuItem({
  text,
  onClick,
}: {
  readonly text: string;
  readonly onClick: () => void;
}) {
  return (
    <button type="button" onClick={onClick}>
      {text}
    </button>
  );
}
