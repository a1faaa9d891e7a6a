/** Counts the events that this node's keys have dropped before a follower received them. */
import type { EntityName } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";

/** How long a loss is shown as a problem. */
const shownMs = 3_600_000;
const logEveryMs = 10_000;

export class MissedEvents {
  /** How many events each following function has missed since the node started. */
  readonly byFollower = new Map<string, number>();
  readonly #platform: Pick<Platform, "clock" | "logger">;
  #last = { at: -Infinity, follower: "" };
  #loggedAt = -Infinity;

  constructor(platform: Pick<Platform, "clock" | "logger">) {
    this.#platform = platform;
  }

  /** Describes the latest loss, if it is recent. */
  get problem(): string | undefined {
    const { at, follower } = this.#last;
    if (this.#platform.clock.now() - at > shownMs) return undefined;
    const count = this.byFollower.get(follower)!;
    return `events were dropped because keys of ${follower} are too far behind (${count} so far)`;
  }

  /** @param target the key that has missed the events, unless the whole function has */
  add(source: EntityName, follower: string, missed: number, target?: EntityName): void {
    if (missed <= 0) return;
    const { clock, logger } = this.#platform;
    const at = clock.now();
    this.byFollower.set(follower, (this.byFollower.get(follower) ?? 0) + missed);
    this.#last = { at, follower };
    if (at - this.#loggedAt < logEveryMs) return;
    this.#loggedAt = at;
    const fields = { source, follower: target ?? follower, missed };
    logger.warn("a follower is too far behind, and misses events", fields);
  }
}
