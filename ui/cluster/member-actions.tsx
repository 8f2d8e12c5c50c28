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
        <button type="button" aria-label={`Make leader: ${nodeId}`} onClick={ask("lead")}>
          Make leader
        </button>
      )}
      <button type="button" aria-label={`Remove ${nodeId}`} onClick={ask("remove")}>
        Remove
      </button>
      {asked.value === "lead" && (
        <Dialog
          title={`Transfer leadership to ${nodeId}?`}
          verb="Transfer"
          onClose={ask(null)}
          onSubmit={async () => {
            await send("/cluster/transfer", { to: nodeId });
          }}
        >
          <p>Steps running on the current leader get 10 s to finish first.</p>
        </Dialog>
      )}
      {asked.value === "remove" && (
        <Dialog
          title={`Remove ${nodeId}?`}
          verb="Remove permanently"
          isDanger
          onClose={ask(null)}
          onSubmit={async () => {
            const path = `/cluster/members/${pathPart(nodeId)}`;
            await send(path, undefined, { method: "DELETE" });
          }}
        >
          <p>
            The node is removed whether it is up or down. Its data directory cannot be used again.
          </p>
          <label>
            Type the node id to confirm
            <input name="id" required autocomplete="off" pattern={exactly(nodeId)} />
          </label>
        </Dialog>
      )}
    </div>
  );
}
