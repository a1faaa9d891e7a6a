/** What follows a handler's own code: the work that it has left running, and the end of its transaction's calls. */
import type { Turn } from "./turn.ts";

/** Resolves with the result of a handler once its turn may commit, or rejects with the turn's error. */
export async function endRun(turn: Turn, hasReturned: boolean, given: unknown): Promise<unknown> {
  let [isSuccess, outcome] = [hasReturned, given];
  turn.part?.calls.handlerEnded(hasReturned);
  if (hasReturned && turn.work !== undefined) {
    try {
      await turn.work.finish();
    } catch (error) {
      [isSuccess, outcome] = [false, error];
    }
  }
  // The work may have made the turn a root.
  if (turn.part !== undefined) await turn.part.calls.conclude(isSuccess);
  if (!isSuccess) throw outcome;
  turn.work?.checkUnchanged();
  return outcome;
}
