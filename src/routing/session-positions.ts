/**
 * Tracks the latest log position that a session has seen in each partition, so that it never reads
 * older state. A read from any owner carries that position, and goes to the primary if the owner is
 * behind. Used by clients, and by nodes for their own calls.
 */
import { LatticeError } from "../model/error.ts";
import type { PartitionId } from "../model/ids.ts";
import { isNewerPosition, type LogPosition, type SeenPosition } from "../model/log-position.ts";
import { readToken, writeToken } from "../wire/session-token.ts";

export class SessionPositions {
  readonly #positions: Map<PartitionId, LogPosition>;
  /** The partition count of the cluster that issued the session's token; 0 without a token. */
  readonly #partitionCount: number;
  /** Whether that token has left out some positions. */
  readonly #isPartial: boolean;

  /** @param token the token of a session to continue, or "" to start a new session */
  constructor(token: string) {
    const { positions, partitionCount, isPartial } = token === "" ? nothing : readToken(token);
    this.#positions = new Map(positions);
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

  /** Whether the session no longer knows what it has seen of a partition. A majority must then confirm its call. */
  hasForgotten(partition: PartitionId): boolean {
    return this.#isPartial && !this.#positions.has(partition);
  }

  note(seen: readonly SeenPosition[]): void {
    const positions = this.#positions;
    for (const { partition, mark } of seen) {
      if (!isNewerPosition(mark, positions.get(partition))) continue;
      positions.delete(partition);
      positions.set(partition, mark);
    }
  }

  token(partitionCount: number): string {
    return writeToken({ partitionCount, positions: this.#positions, isPartial: this.#isPartial });
  }
}

/** A session token that covers only the positions seen in one answer. */
export function tokenOf(partitionCount: number, seen: readonly SeenPosition[]): string {
  const positions = new SessionPositions("");
  positions.note(seen);
  return positions.token(partitionCount);
}

const nothing = {
  partitionCount: 0,
  positions: new Map<PartitionId, LogPosition>(),
  isPartial: false,
};
