/**
 * Writes events of a node to its log. Bursts become one line per kind: when a node dies, hundreds
 * of partitions change hands in a moment, and hundreds of lines would hide that it was one event.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Logger, Timers } from "../../platform/platform.ts";
import { Handovers } from "./handovers.ts";
import { LogThrottle } from "./log-throttle.ts";
import type { NodeEvent } from "./node-event.ts";

/** Events within this time are logged together, as one line per kind. */
const burstMs = 250;
/** The maximum number of node names in one log line. Further nodes are only counted. */
const namesMax = 16;
const memberPrefix = "member.";
/** The events that each get a line of their own. */
const lines: Partial<Record<NodeEvent["type"], readonly ["info" | "warn" | "error", string]>> = {
  "node.accused": ["info", "refuted a suspicion"],
  "node.duplicate": ["error", "refused a second node with the same id"],
  diverged: ["error", "a copy differed from the primary's and is being replaced"],
  "fork.refused": ["warn", "dropped changes to entities that were deleted long ago"],
  "fork.conflict": ["warn", "a merge after a split let one acknowledged write override another"],
  "fork.rebased": ["warn", "degraded calls saw unconfirmed changes that the majority has not kept"],
  "memory.full": ["warn", "short of memory: this node takes no new keys"],
  "memory.free": ["info", "there is memory again: this node takes new keys"],
};

export class EventLog {
  readonly #timers: Pick<Timers, "after">;
  readonly #logger: Logger;
  readonly #throttle: LogThrottle;
  readonly #members = new Map<string, NodeId[]>();
  readonly #handovers = new Handovers();
  #degraded = 0;
  #forkCommits = 0;
  #isDue = false;

  constructor(timers: Pick<Timers, "after">, logger: Logger) {
    this.#timers = timers;
    this.#logger = logger;
    this.#throttle = new LogThrottle(timers, logger);
  }

  take(event: NodeEvent): void {
    switch (event.type) {
      case "member.joined":
      case "member.suspected":
      case "member.refuted":
      case "member.dead":
      case "member.leaving":
      case "member.resting":
      case "member.rested":
      case "member.left":
      case "member.forgotten":
        this.#member(event.type.slice(memberPrefix.length), event.node);
        return;
      case "primary.began":
        if (!this.#handovers.began(event.partition, event.term)) return;
        break;
      case "primary.ended":
        this.#handovers.ended(event.partition);
        break;
      case "degraded.began":
        this.#handovers.degradedBegan(event.partition);
        this.#degraded += 1;
        break;
      case "degraded.ended":
        this.#handovers.degradedEnded(event.partition);
        break;
      case "fork.merged":
        this.#forkCommits += event.commitCount;
        break;
      default:
        this.#writeAtOnce(event);
        return;
    }
    this.#writeSoon();
  }

  /** Logs the events collected so far, one line per kind. */
  flush(): void {
    for (const [what, nodes] of this.#members) {
      this.#logger.info(`members: ${what}`, {
        count: nodes.length,
        nodes: nodes.slice(0, namesMax),
      });
    }
    const counts = this.#handovers.takeCounts();
    if (counts.taken + counts.given > 0) this.#logger.info("partitions changed hands", counts);
    if (this.#degraded > 0) {
      this.#logger.warn("serves without a majority of the owners", { partitions: this.#degraded });
    }
    if (this.#forkCommits > 0) {
      this.#logger.info("merged changes that were made without a majority", {
        commits: this.#forkCommits,
      });
    }
    this.#members.clear();
    this.#degraded = 0;
    this.#forkCommits = 0;
  }

  #member(what: string, node: NodeId): void {
    const nodes = this.#members.get(what);
    if (nodes === undefined) this.#members.set(what, [node]);
    else nodes.push(node);
    this.#writeSoon();
  }

  /** Immediately logs an event that needs an operator's attention. */
  #writeAtOnce(event: NodeEvent): void {
    const { type, at: _, ...fields } = event;
    const line = lines[type];
    if (line !== undefined) this.#logger[line[0]](line[1], fields);
    else if (type.endsWith(".failed") || type === "clock.skew") {
      if (this.#throttle.admits(type)) this.#logger.warn(type, fields);
    }
  }

  #writeSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#timers.after(burstMs, () => {
      this.#isDue = false;
      this.flush();
    });
  }
}
