/** What the branches of an attempt have reported, and whether it has to give way because of that (rule T1). */
import type { EntityName } from "../../model/ids.ts";
import type { Report } from "./messages.ts";

export class Conflicts {
  /** How many of the attempt's branches hold a key that an older attempt wants. The root's own key counts too. */
  #woundCount = 0;
  /** How many branches wait for a lock. Reports may overtake each other, which a sum does not mind. */
  #waitCount = 0;
  #waitingSinceAt = 0;
  #waitedMs = 0;
  /** A key at which a call waits for a parallel one. A deadlock of such calls takes a second key. */
  #crossing: EntityName | undefined = undefined;

  get isWaiting(): boolean {
    return this.#waitCount > 0;
  }

  /** How long the attempt has waited for locks. */
  waitedMs(now: number): number {
    return this.#waitedMs + (this.isWaiting ? now - this.#waitingSinceAt : 0);
  }

  /** Notes a report. Returns how the attempt must run again, if it must: as before, or with one call at a time. */
  note(report: Report, now: number): "again" | "serially" | undefined {
    if (report === "entangled") return "serially";
    if (typeof report === "object")
      return (this.#crossing ??= report.crossing) === report.crossing ? undefined : "serially";
    if (report === "wounded") this.#woundCount += 1;
    else if (report === "spared") this.#woundCount -= 1;
    else if (report === "waits") this.#countWaits(1, now);
    else if (report === "goes on") this.#countWaits(-1, now);
    // An attempt that waits for no lock cannot be in a cycle.
    return this.#woundCount > 0 && this.isWaiting ? "again" : undefined;
  }

  #countWaits(change: number, now: number): void {
    this.#waitedMs = this.waitedMs(now);
    this.#waitingSinceAt = now;
    this.#waitCount += change;
  }
}
