/** What follows a handler's own code: the work that it has left running, and the end of its transaction's calls. */
import type { Turn } from "./turn.ts";

/** The work that a handler has begun with `ctx` (`context/open-work.ts`). */
export interface HandlerWork {
  /** Whether nothing is open, and nothing has failed. */
  readonly isEmpty: boolean;
  /** Lets the work end that the handler has left behind. Rejects if some of it has failed unnoticed. */
  finish(): Promise<void>;
  /** Throws if code has changed anything since the work was finished. */
  checkUnchanged(): void;
  /** Notes a change other than a write to the state, such as a send. */
  changed(): void;
}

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
