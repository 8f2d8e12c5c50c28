/** Admin actions on a member: transfer leadership to it, or remove it permanently. */

import { useSignal } from "@preact/signals";
import type { MemberAnswer } from "../../src/http-api/answers.ts";
import { pathPart } from "../../src/util/text/path-part.ts";
import { hasDatabase, send } from "../app/api.ts";
import { Dialog } from "../parts/dialog.tsx";

type OpenDialog = "lead" | "remove" | null;

/** The buttons of one member. */
export function MemberActions({ member }: { readonly member: MemberAnswer }) {
  const dialog = useSignal<OpenDialog>(null);
  const { nodeId, isLeader, isConnected, role } = member;
  const openDialog = (what: OpenDialog) => () => {
    dialog.value = what;
  };
  return (
    <div class="actions">
      {!isLeader && isConnected && role !== "joining" && (
        <button type="button" aria-label={`Make leader: ${nodeId}`} onClick={openDialog("lead")}>
          Make leader
        </button>
      )}
      <button type="button" aria-label={`Remove ${nodeId}`} onClick={openDialog("remove")}>
        Remove
      </button>
      {dialog.value === "lead" && (
        <Dialog
          title={`Transfer leadership to ${nodeId}?`}
          verb="Transfer"
          onClose={openDialog(null)}
          onSubmit={async () => {
            await send("/cluster/transfer", { to: nodeId });
          }}
        >
          <p>Steps running on the current leader get 10 s to finish first.</p>
        </Dialog>
      )}
      {dialog.value === "remove" && (
        <Dialog
          title={`Remove ${nodeId}?`}
          verb="Remove permanently"
          isDanger
          onClose={openDialog(null)}
          onSubmit={async () => {
            const path = `/cluster/members/${pathPart(nodeId)}`;
            await send(path, undefined, { method: "DELETE" });
          }}
        >
          <p>
            The node is removed whether it is up or down.{" "}
            {hasDatabase.value
              ? "It joins again if its process is restarted."
              : "Its data directory cannot be used again."}
          </p>
          <label>
            Type the node id to confirm
            <input name="id" required autocomplete="off" pattern={RegExp.escape(nodeId)} />
          </label>
        </Dialog>
      )}
    </div>
  );
}
