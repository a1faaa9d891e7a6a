/**
 * A call as the engine knows it, whether a client or a node makes it. Its driver extends it by what
 * it sends and whom it answers, so that a call is one object.
 */
import type { WhenSplit } from "../model/acks.ts";
import type { CallProgress } from "./retry-policy.ts";
import { noneTried } from "./target.ts";

/** @typeParam Target how the driver names a node */
export abstract class Call<Target> {
  abstract readonly functionName: string;
  abstract readonly key: string;
  /** From `CallEngine.nextNumber`; 0 if it is unprotected, or bears a name that somebody else gave. */
  abstract readonly number: number;
  abstract readonly isQuery: boolean;
  abstract readonly isProtected: boolean;
  abstract readonly whenSplit: WhenSplit;
  /** It leaves when the earlier ordered calls to its entity are over. */
  abstract readonly isOrdered: boolean;
  abstract readonly deadlineAt: number;

  isOver = false;
  /** An attempt has left, so it may take effect even if it is cancelled. */
  wasSent = false;
  /** Almost every call is answered at its first attempt, and never has this. */
  attempts: FailedAttempts<Target> | undefined = undefined;

  // The engine's lists run through the calls: of all, of an entity's ordered ones, and `UnsettledCalls`.
  previous: this | undefined = undefined;
  next: this | undefined = undefined;
  nextInOrder: this | undefined = undefined;
  older: this | undefined = undefined;
  newer: this | undefined = undefined;
  newest: this | undefined = undefined;
  neighbour: this | undefined = undefined;
  keyHash = 0;

  get tried(): readonly Target[] {
    return this.attempts === undefined ? noneTried : this.attempts.tried;
  }

  get degradedAllowed(): boolean {
    return this.attempts?.degradedAllowed === true;
  }

  /** Made when it is first asked for. */
  attemptsSoFar(): FailedAttempts<Target> {
    return (this.attempts ??= this.noAttempts());
  }

  protected noAttempts(): FailedAttempts<Target> {
    return {
      isQuery: this.isQuery,
      isProtected: this.isProtected,
      whenSplit: this.whenSplit,
      isSole: false,
      mayHaveRun: false,
      mayHaveBegun: false,
      degradedAllowed: false,
      wasOffered: false,
      keepsAge: false,
      attemptsAtOnce: 0,
      backOffs: 0,
      tried: noneTried,
    };
  }
}

export interface FailedAttempts<Target> extends CallProgress {
  /** Nodes asked since the last back-off. */
  tried: readonly Target[];
}
