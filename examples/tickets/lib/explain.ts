/** Explains an error to the user. Its `message` names keys and nodes, and is for developers. */
import { LatticeError } from "latticework/http";

export function explain(error: unknown): string {
  const known = error instanceof LatticeError ? error : undefined;
  const refusal = known?.issues?.[0]?.message ?? known?.reason;
  const isDenied = known?.code === "unauthenticated" || known?.code === "permission_denied";
  if (refusal && !isDenied) return refusal;
  console.warn(error);
  if (isDenied) return "You may not do that, or are no longer signed in.";
  if (known?.indeterminate) return "There was no answer. Check whether it worked before you retry.";
  if (known?.retryable) return "The server cannot be reached. Try again.";
  return "That did not work. Reload the page, and try again.";
}
