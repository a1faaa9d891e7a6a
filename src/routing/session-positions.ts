/**
 * Tracks the latest log position that a session has seen in each partition, so that it never reads
 * older state. A read from any owner carries that position, and goes to the primary if the owner is
 * behind. Used by clients, and by nodes for their own calls.
 *
 * One search can add many partitions. A token that would outgrow a cookie leaves out those that only
 * searches have read, and is *partial* from then on. It never leaves out a partition that was called,
 * so a reader that knows nothing of partial tokens still sees the session's writes.
 */
import { LatticeError } from "../model/error.ts";
import type { PartitionId } from "../model/ids.ts";
import {
  isLabel,
  isNewerPosition,
  type LogPosition,
  type SeenPosition,
} from "../model/log-position.ts";
import { emptyToken, readToken, writeToken } from "../wire/session-token.ts";

/** The longest token that fits into a cookie, whose 4,096 bytes include its name. */
const cookieLengthMax = 4_000;

export class SessionPositions {
  readonly #positions: Map<PartitionId, LogPosition>;
  /** The partitions that the session knows from more than searches. */
  readonly #called: Set<PartitionId>;
  /**
   * Those of them whose positions cover all that the session has seen there. A call reports when its
   * own key last changed, so with a partial token, it takes a `confirmed` position to settle a partition.
   */
  readonly #settled: Set<PartitionId>;
  /** The partition count of the cluster that issued the session's token; 0 without a token. */
  readonly #partitionCount: number;
  /** Whether that token was partial. */
  readonly #isPartial: boolean;

  /** @param token the token of a session to continue, or "" to start a new session */
  constructor(token: string) {
    const { positions, partitionCount, isPartial, settled } = readToken(token || emptyToken);
    this.#positions = positions;
    this.#called = new Set(isPartial ? positions.keys() : settled);
    this.#settled = settled;
    this.#partitionCount = partitionCount;
    this.#isPartial = isPartial;
  }

  /**
   * Checks the session's token against the cluster, once its partition count is known.
   * @throws LatticeError `invalid_argument` if the token is from a cluster with another count
   */
  checkCluster(partitionCount: number): void {
    const own = this.#partitionCount;
    if (own === 0 || own === partitionCount) return;
    throw new LatticeError(
      "invalid_argument",
      `the session's token is from a cluster with ${own} partitions, but this one has ` +
        `${partitionCount}: connect to that cluster, or leave the token out`,
    );
  }

  seenOf(partition: PartitionId): LogPosition | undefined {
    return this.#positions.get(partition);
  }

  /** Whether the session may have seen more of a partition than `seenOf` says. A majority must then confirm its call. */
  hasForgotten(partition: PartitionId): boolean {
    return this.#isPartial && !this.#settled.has(partition);
  }

  /** Adds the positions of one reply. */
  note(seen: readonly SeenPosition[]): void {
    let isSearched = false;
    for (const { partition, mark } of seen) {
      if (isNewerPosition(mark, this.#positions.get(partition)))
        this.#positions.set(partition, mark);
      isSearched ||= isLabel(mark, "searched");
      if (isSearched) continue;
      this.#called.add(partition);
      if (!this.#isPartial || isLabel(mark, "confirmed")) this.#settled.add(partition);
    }
  }

  token(partitionCount: number): string {
    const write = (positions: Map<PartitionId, LogPosition>, isPartial: boolean) =>
      writeToken({ partitionCount, positions, isPartial, settled: this.#settled });
    const called = new Map([...this.#positions].filter(([at]) => this.#called.has(at)));
    const whole = write(this.#positions, false);
    const mayStay = whole.length <= cookieLengthMax || called.size === this.#positions.size;
    return mayStay && !this.#isPartial ? whole : write(called, true);
  }
}

/** A session token that covers only the positions seen in one answer. */
export function tokenOf(partitionCount: number, seen: readonly SeenPosition[]): string {
  const positions = new SessionPositions("");
  positions.note(seen);
  return positions.token(partitionCount);
}
