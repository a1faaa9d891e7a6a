/** Judges events, searches and presence by what the functions of `motion-functions.ts` wrote down. */
import type { Total } from "../../../src/definition/search.ts";
import type { EntityName } from "../../../src/model/ids.ts";
import type { History } from "../history.ts";
import type { InvariantName, Violations } from "./invariants.ts";
import { kioskKeys, kioskOf, quitEntry, type Issue } from "../workload/motion-functions.ts";

export const pressKeys = ["p1", "p2", "p3"] as const;
/** Enters when the faults have stopped, and does not go. */
export const stayingGuest = "staying";

export interface MotionCall {
  readonly type: "print" | "scrap" | "subscribe" | "quit" | "enter";
  /** Of a `subscribe` also the key of the subscriber. */
  readonly id: string;
  /** Of the press. */
  readonly key: string;
  readonly sentOrder: number;
  /** What was answered degraded is `unknown`. */
  answer: "ok" | "failed" | "unknown" | undefined;
  answerOrder: number;
}

export interface MotionRecord {
  readonly calls: readonly MotionCall[];
  /** Of the keys of presses, while there were faults. */
  readonly listings: readonly (readonly string[])[];
  /** Of the first press, as a client read them throughout. */
  readonly liveEvents: readonly Issue[];
  /** Of every press, as a client read them in the end. */
  readonly events: ReadonlyMap<string, readonly Issue[]>;
  readonly logs: ReadonlyMap<EntityName, readonly string[]>;
  /** As asked in the end, and as watched throughout. */
  readonly totals: readonly (Total<boolean> | undefined)[];
  /** Errors that ended a reader. */
  readonly problems: readonly string[];
}

type Same = (invariant: InvariantName, what: string, found: unknown, wanted: unknown) => void;

/** C22 to C26. */
export function judgeMotion(
  record: MotionRecord,
  { lossy, hasDisks }: Pick<History, "lossy" | "hasDisks">,
  violations: Violations,
): void {
  const same: Same = (invariant, what, found, wanted) => {
    const [is, should] = [JSON.stringify(found), JSON.stringify(wanted)];
    violations.check(invariant, is === should, () => `${what}: ${is} instead of ${should}`);
  };
  const { calls, events, logs, problems } = record;
  same(
    "C7",
    "unanswered",
    calls.filter(({ answer }) => answer === undefined),
    [],
  );
  same("C23", "readers that failed", problems, []);
  for (const [key, read] of events) {
    same("C23", `events of ${key}`, read.toSorted(), logs.get(`press/${key}`)!.toSorted());
  }
  judgeTotals(record, same);
  same("C26", "the guest who stays has left", logs.get("lobby/l")!.includes(stayingGuest), false);
  // Readers are shown what is in memory.
  if (lossy.length === 0) same("C23", "read live", record.liveEvents, events.get(pressKeys[0]));
  if (lossy.length > 0 && !hasDisks) return;
  for (const keys of record.listings) same("C25", "keys", keys, pressKeys);
  judgeStages(record, same);
  for (const call of calls) judgeCall(call, record, same);
}

function judgeTotals({ logs, totals }: MotionRecord, same: Same): void {
  const counts = pressKeys.map((key) => logs.get(`press/${key}`)!.length);
  const groups = [false, true].flatMap((value) => {
    const own = counts.filter((count) => count > 0 && (count % 2 === 0) === value);
    const sum = own.reduce((all, count) => all + count, 0);
    return own.length === 0 ? [] : [{ value, count: own.length, sum }];
  });
  for (const total of totals) same("C25", "total", total?.groups, groups);
}

function judgeStages({ logs, events }: MotionRecord, same: Same): void {
  for (const kiosk of kioskKeys) {
    const sold = logs.get(`kiosk/${kiosk}`)!;
    const isOurs = (issue: Issue): boolean => kioskOf(issue) === kiosk;
    for (const [key, read] of events) {
      const own = sold.filter((issue) => issue.startsWith(`${key} `));
      same("C22", `kiosk/${kiosk}`, own, read.filter(isOurs));
    }
    for (const key of [kiosk, "all"]) {
      same("C22", `archive/${key}`, logs.get(`archive/${key}`)!.filter(isOurs), sold);
    }
  }
}

function judgeCall(call: MotionCall, record: MotionRecord, same: Same): void {
  const { type, id, answer } = call;
  /** All of its effects, or none. */
  const whole = (invariant: InvariantName, effects: readonly string[], count: number): void => {
    const hasRun = answer === "ok" || (answer === "unknown" && effects.length > 0);
    same(invariant, `effects of ${type} ${id}`, effects.length, hasRun ? count : 0);
  };
  if (type === "subscribe") judgeSubscriber(call, record, same);
  if (type === "enter")
    whole(
      "C26",
      record.logs.get("lobby/l")!.filter((left) => left === id),
      1,
    );
  if (type !== "scrap") return;
  whole(
    "C22",
    record.logs.get("archive/all")!.filter((issue) => callOf(issue) === id),
    4,
  );
}

function judgeSubscriber(
  call: MotionCall,
  { logs, events, calls }: MotionRecord,
  same: Same,
): void {
  const name = `subscriber/${call.id}`;
  const [log, all] = [logs.get(name)!, events.get(call.key)!];
  const hasQuit = log.at(-1) === quitEntry;
  const read = hasQuit ? log.slice(0, -1) : log;
  const from = read.length === 0 ? all.length : all.indexOf(read[0]!);
  same(
    "C24",
    name,
    read,
    call.answer === "failed" ? [] : all.slice(from, hasQuit ? from + read.length : undefined),
  );
  const printOf = (issue: Issue) => calls.find(({ id }) => id === callOf(issue));
  const isEarly = (issue: Issue): boolean => {
    const print = printOf(issue);
    return print === undefined || (print.answer === "ok" && print.answerOrder < call.sentOrder);
  };
  same("C24", `${name} from before it followed`, read.filter(isEarly), []);
  if (hasQuit && read.length === 0) return;
  const isOwed = (issue: Issue): boolean => (printOf(issue)?.sentOrder ?? 0) > call.answerOrder;
  same("C24", `${name} has missed`, all.slice(0, from).filter(isOwed), []);
}

function callOf(issue: Issue): string | undefined {
  return issue.split(" ")[1];
}
