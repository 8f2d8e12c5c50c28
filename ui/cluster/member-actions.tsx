/** Admin actions on a member: transfer leadership to it, or remove it permanently. */

import { useSignal } from "@preact/signals";
import type { MemberAnswer } from "../../src/server/answers.ts";
import { pathPart } from "../../src/util/path-part.ts";
import { send } from "../app/api.ts";
import { Dialog } from "../parts/dialog.tsx";
import { exactly } from "../parts/fields.ts";

type Asked = "lead" | "remove" | null;

/** The buttons of one member. */
export function MemberActions({ member }: { readonly member: MemberAnswer }) {
  const asked = useSignal<Asked>(null);
  const { nodeId, isLeader, isConnected, role } = member;
  const ask = (what: Asked) => () => {
    asked.value = what;
  };
  return (
    <div class="actions">
      {!isLeader && isConnected && role === "voter" && (
        <button type="button" aria-label={`Have ${nodeId} lead`} onClick={ask("lead")}>
          Have it lead
        </button>
      )}
      <button type="button" aria-label={`Remove ${nodeId}`} onClick={ask("remove")}>
        Remove
      </button>
      {asked.value === "lead" && (
        <Dialog
          title={`Have ${nodeId} lead?`}
          verb="Hand over"
          onClose={ask(null)}
          onSubmit={async () => {
            await send("/cluster/transfer", { to: nodeId });
          }}
        >
          <p>Steps that run on the leader now get 10 s to end before that.</p>
        </Dialog>
      )}
      {asked.value === "remove" && (
        <Dialog
          title={`Remove ${nodeId}?`}
          verb="Remove it for ever"
          isDanger
          onClose={ask(null)}
          onSubmit={async () => {
            const path = `/cluster/members/${pathPart(nodeId)}`;
            await send(path, undefined, { method: "DELETE" });
          }}
        >
          <p>
            It is no member from then on, dead or alive, and its data directory is never used again.
          </p>
          <label>
            Type its name to go on
            <input name="id" required autocomplete="off" pattern={exactly(nodeId)} />
          </label>
        </Dialog>
      )}
    </div>
  );
}
