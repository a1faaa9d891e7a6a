/** Explains an error to the user. Its `message` names keys and nodes, and is for developers. */
import { LatticeError } from "latticework/http";

export function explain(error: unknown): string {
  const known = error instanceof LatticeError ? error : undefined;
  const refusal = known?.issues?.[0]?.message ?? known?.reason;
  if (refusal) return refusal;
  console.warn(error);
  if (known?.indeterminate) return "The shop did not answer. Check your wallet before you retry.";
  if (known?.retryable) return "The shop cannot be reached. Try again.";
  return "That did not work. Reload the page, and try again.";
}
