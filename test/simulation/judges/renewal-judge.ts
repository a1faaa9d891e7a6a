/** Judges renewals by the entries that their nested calls have booked, and by the errors that these met. */
import type { ErrorCode } from "../../../src/model/error.ts";
import { receiptsKey, type Plan } from "../workload/renewal-functions.ts";
import { clockToleranceMs, type Violations } from "./invariants.ts";

export interface Renewal {
  readonly plan: Plan;
  /** The earliest time at which it can be due. */
  readonly dueAt: number;
  /** Whether it began after the cluster had recovered from all faults. */
  readonly isCalm: boolean;
  /** Whether other renewals call its busy keys in another order. */
  readonly mayCircle: boolean;
  /** Whether its runs may get far less time than their deadline, so that a mere queue outlasts one. */
  readonly isRushed?: boolean;
  /** Whether it has missed so many deadlines that it ended as failed work. */
  isKeptAsFailed?: boolean;
  /** The errors of the nested calls of all its runs. */
  readonly errors: ErrorCode[];
  /** How many runs have charged its account, including those that were undone. */
  chargeCount: number;
  /** How many runs have got all their locks. */
  servedCount: number;
  answer: "ok" | "failed" | "unknown";
  /** When its timer was reported as cancelled; `Infinity` if that has an unknown outcome. */
  cancelledAt: number | undefined;
}

/** Returns how often a key of `till` has booked each entry. */
export type EntriesAt = (key: string) => Readonly<Record<string, number>>;

/** A primary may rely on a confirmation of its term that is 100 ms old, and its clock may be ahead. */
const cancelMarginMs = 100 + clockToleranceMs;

/** C39 and C40. */
export function judgeEntries(renewal: Renewal, entriesAt: EntriesAt, violations: Violations): void {
  const { plan, answer, cancelledAt, dueAt } = renewal;
  const keys = [receiptsKey, plan.account, ...plan.path];
  const booked = keys.map((key) => entriesOf(plan, entriesAt(key)));
  const what = (): string => {
    const where = keys.map((key, index) => `${key} has [${booked[index]!.join(", ")}]`);
    return `${nameOf(plan)}, answered ${answer}: ${where.join(", ")}`;
  };
  const [receipts = []] = booked;
  const isCancelled = cancelledAt !== undefined && receipts.length === 0;
  const isKept = renewal.isKeptAsFailed === true && receipts.length === 0;
  const isRight =
    (isCancelled || isKept || isRunCountRight(renewal, receipts.length)) &&
    booked.every((entries) => entries.join() === receipts.join());
  violations.check("C39", isRight, what);
  if (cancelledAt === undefined || cancelledAt > dueAt - cancelMarginMs) return;
  violations.check("C40", renewal.chargeCount === 0, () => {
    return `${what()}; it was cancelled ${(dueAt - cancelledAt).toFixed(0)} ms before it was due`;
  });
}

/** L3 and L4. */
export function judgeWaits(renewal: Renewal, violations: Violations): void {
  const { plan, isCalm, isRushed = false, errors, servedCount } = renewal;
  if (!isCalm) return;
  const what = (): string =>
    `${nameOf(plan)}, which calls ${plan.path.join(" → ")}, met ${errors.join(", ")}`;
  violations.check("L3", isRushed || !errors.includes("deadline_exceeded"), what);
  violations.check("L4", isRushed || servedCount <= plan.runCount, () => {
    return `${nameOf(plan)} had all its locks in ${servedCount} runs, but needs ${plan.runCount}`;
  });
}

/** Lists the entries of one subscription in order, each as often as it was booked. */
export function entriesOf({ id }: Plan, entries: ReturnType<EntriesAt>): string[] {
  return Object.entries(entries)
    .filter(([entry]) => entry.startsWith(`${id} `))
    .flatMap(([entry, count]) => Array.from({ length: count }, () => entry))
    .sort();
}

function isRunCountRight({ plan, answer }: Renewal, count: number): boolean {
  if (count === 0) return answer !== "ok";
  // Simulated nodes soon forget an expired key, and then a retry of its first call begins it again.
  return answer !== "failed" && (count === plan.runCount || plan.trigger === "expiry");
}

function nameOf({ id, trigger }: Plan): string {
  return `the renewal of ${id} by its ${trigger}`;
}
