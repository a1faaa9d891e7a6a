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
import { limits } from "../model/limits.ts";
import {
  isLabel,
  isNewerPosition,
  type LogPosition,
  type SeenPosition,
} from "../model/log-position.ts";
import { readToken, writeToken } from "../wire/session-token.ts";

/**
 * How a session knows a partition. It only ever moves down this list.
 *
 * - `searched`: from searches alone.
 * - `unconfirmed`: from a call since the token became partial. A call reports when its own key last
 *   changed, so a search that the token has left out may have seen more.
 * - `called`: from a call, and the position covers all that the session has seen there.
 */
type Source = "searched" | "unconfirmed" | "called";

export class SessionPositions {
  readonly #positions: Map<PartitionId, LogPosition>;
  readonly #sources = new Map<PartitionId, Source>();
  /** The partition count of the cluster that issued the session's token; 0 without a token. */
  readonly #partitionCount: number;
  /** Whether that token was partial. */
  readonly #isPartial: boolean;

  /** @param token the token of a session to continue, or "" to start a new session */
  constructor(token: string) {
    const read = token === "" ? undefined : readToken(token);
    this.#positions = new Map(read?.positions);
    this.#partitionCount = read?.partitionCount ?? 0;
    this.#isPartial = read?.isPartial ?? false;
    const other = this.#isPartial ? "unconfirmed" : "searched";
    for (const partition of this.#positions.keys())
      this.#sources.set(partition, read!.apart.has(partition) ? other : "called");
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
    return this.#isPartial && this.#sources.get(partition) !== "called";
  }

  /** Adds the positions of one reply. */
  note(seen: readonly SeenPosition[]): void {
    let source: Source = this.#isPartial ? "unconfirmed" : "called";
    for (const { partition, mark } of seen) {
      if (isLabel(mark, "searched")) source = "searched";
      else if (isLabel(mark, "confirmed")) this.#sources.set(partition, "called");
      else {
        if (isNewerPosition(mark, this.seenOf(partition))) this.#positions.set(partition, mark);
        if ((this.#sources.get(partition) ?? "searched") === "searched")
          this.#sources.set(partition, source);
      }
    }
  }

  token(partitionCount: number): string {
    const positions = new Map(this.#positions);
    const searched = this.#knownAs("searched");
    if (!this.#isPartial) {
      const whole = writeToken({ partitionCount, positions, isPartial: false, apart: searched });
      if (whole.length <= limits.cookieTokenLengthMax || searched.size === 0) return whole;
    }
    for (const partition of searched) positions.delete(partition);
    const apart = this.#knownAs("unconfirmed");
    return writeToken({ partitionCount, positions, isPartial: true, apart });
  }

  #knownAs(source: Source): Set<PartitionId> {
    return new Set([...this.#sources.keys()].filter((at) => this.#sources.get(at) === source));
  }
}

/** A session token that covers only the positions seen in one answer. */
export function tokenOf(partitionCount: number, seen: readonly SeenPosition[]): string {
  const positions = new SessionPositions("");
  positions.note(seen);
  return positions.token(partitionCount);
}
