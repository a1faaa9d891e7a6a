/** The check of all keys that precedes a deploy, and the rule by which it refuses one. */
import { isRefused, type Impact } from "../../../model/deploy-impact.ts";
import { refusal } from "../releases.ts";
import { warningsIn, type Survey } from "./survey.ts";

/** What the build of the indexes must know of the check that runs beside it. */
export interface Beside {
  /** Whether keys are left to check. */
  readonly isHeld: () => boolean;
  /** Throws if the check has refused the deploy. */
  readonly check: () => void;
}

/** A check may take minutes, so a deploy outlasts one node that fails after the sample. */
const lossesMax = 1;

interface CheckOptions {
  readonly isForced: boolean;
  /** Is told how many keys have been checked, and `undefined` at the end. */
  readonly work: { checkedCount?: number | undefined };
}

/**
 * Checks all keys, and returns the result of the build. That begins after the sample, because it runs
 * the code on all nodes at once, and cannot interrupt it.
 * @throws LatticeError `failed_precondition` at the first fault that the running code does not have, or
 *   if keys stay out of reach; whatever the build throws
 */
export async function checkWhile<T>(
  survey: Survey,
  build: (beside: Beside) => Promise<T>,
  { isForced, work }: CheckOptions,
): Promise<T> {
  const failures: unknown[] = [];
  const check = (): void => {
    if (failures.length > 0) throw failures[0];
  };
  const judge = (): void => {
    work.checkedCount = survey.keyCount;
    if (!isForced) refuseFaults(survey.impact);
  };
  await Array.fromAsync(survey.sample());
  judge();
  const checkRest = async (): Promise<void> => {
    for await (const _ of survey.rest(lossesMax)) {
      check();
      judge();
    }
    if (!isForced) refuseIncomplete(survey.impact);
    work.checkedCount = undefined;
  };
  const fail = (error: unknown): void => void failures.push(error);
  const isHeld = (): boolean => work.checkedCount !== undefined;
  const [built] = await Promise.all([
    build({ isHeld, check }).catch(fail),
    checkRest().catch(fail),
  ]);
  check();
  return built as T;
}

function refuseFaults(all: readonly Impact[]): void {
  const refused = all.filter(isRefused);
  if (refused.length === 0) return;
  const { function: name, danger } = refused.find((one) => one.danger) ?? refused[0]!;
  const names = refused.map((one) => one.function).join(", ");
  const why = danger ? `${name}: ${danger}` : `the code does not fit the stored data of ${names}`;
  const way =
    "change the code or the data, or deploy anyway with --force; --check lists all faults";
  throw refusal(`${why}: ${way}`, { impact: warningsIn(refused) });
}

function refuseIncomplete(all: readonly Impact[]): void {
  const names = all.filter(({ isComplete }) => !isComplete).map((one) => one.function);
  if (names.length === 0) return;
  throw refusal(
    `some keys of ${names.join(", ")} are out of reach, and so cannot be checked: see latticework status, or deploy anyway with --force`,
  );
}
