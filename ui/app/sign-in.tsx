/** The sign-in form, which exchanges a token for a session cookie. */
import { useSignal } from "@preact/signals";
import { textField } from "../parts/fields.ts";
import { Raft } from "../parts/icons.tsx";
import { errorText, ProblemError, send } from "./api.ts";
import { connect } from "./live.ts";

/** Shown when the server requires a token. */
export function SignIn() {
  const problem = useSignal<string | null>(null);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    try {
      await send("/session", { token: textField(form, "token") });
      await connect();
    } catch (error) {
      const isWrong = error instanceof ProblemError && error.problem.status === 401;
      problem.value = isWrong ? "Invalid token." : errorText(error);
    }
  };
  return (
    <main class="sign-in">
      <form onSubmit={(event) => void submit(event)}>
        <Raft />
        <h1>Sign in</h1>
        <label>
          Token
          <input name="token" type="password" required autocomplete="current-password" />
        </label>
        {problem.value !== null && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        <button type="submit" class="main">
          Sign in
        </button>
        <p class="hint">
          An operator can create a token with: <code>raftwork token create NAME --role read</code>
        </p>
      </form>
    </main>
  );
}
