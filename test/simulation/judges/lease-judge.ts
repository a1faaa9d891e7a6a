/** Judges calls of entities that expire by what these told others in the end. */
import type { LeaseRecord } from "../history.ts";
import type { RelayCourt } from "./relay-judge.ts";
import { endedLeaseId } from "../workload/simulated-functions.ts";

/** C7 and C21. */
export function judgeLeases(records: readonly LeaseRecord[], court: RelayCourt): void {
  const { final, isStrict, isLossy, hasDisks, violations } = court;
  // As with timers: where a majority died with the commit of an expiry, it happens again.
  const mayRepeat = isLossy && !hasDisks;
  for (const { id, target, answer } of records) {
    const [name, key] = target;
    const where = `lease ${id}, to be told to ${name}/${key},`;
    violations.check("C7", answer !== undefined, () => `${where} has no answer`);
    if (!isStrict(name)) continue;
    const count = final.get(`${name}/${key}`)?.effects[endedLeaseId(id)] ?? 0;
    const isKept = isLossy || answer !== "ok" || count > 0;
    const isTrue = answer !== "failed" || count === 0;
    violations.check("C21", (count <= 1 || mayRepeat) && isKept && isTrue, () => {
      return `${where} was answered ${answer ?? "never"} and told of ${count} times`;
    });
  }
}
