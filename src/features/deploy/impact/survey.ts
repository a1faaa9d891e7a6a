/**
 * Gathers the impact of other code from the primaries of the keys. Nodes take turns, and the survey
 * ends when one is lost, so code that blocks or ends a process affects only one node.
 */
import type {
  CheckProgress,
  Finding,
  FindingType,
  Impact,
  Surveyed,
} from "../../../model/deploy-impact.ts";
import type { LatticeError } from "../../../model/error.ts";
import type { NodeId } from "../../../model/ids.ts";
import { pause } from "../../../platform/pause.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { ask } from "../requests.ts";
import type { Cursor } from "./examine-keys.ts";
import { Findings } from "./findings.ts";
import { hasImpact, type Plan } from "./plan.ts";

/** How much time a survey may take. Its functions share `usualMs` and `mostMs` equally. */
export interface Effort {
  /** When to stop, if `sampleKeysMin` keys have been examined. */
  readonly usualMs: number;
  readonly mostMs: number;
  /** How long to wait for partitions without a primary. */
  readonly patienceMs: number;
}

export const efforts = {
  deploy: { usualMs: 3_000, mostMs: 15_000, patienceMs: 0 },
  rollback: { usualMs: 500, mostMs: 2_000, patienceMs: 0 },
  check: { usualMs: Infinity, mostMs: Infinity, patienceMs: 30_000 },
} satisfies Record<string, Effort>;

const sampleKeysMin = 1_000;
const turnMsMax = 1_000;
const retryMs = 500;

/**
 * Carries out the plans, and yields the progress. Never throws for a node that fails.
 * @param nodes the nodes to ask, which must have loaded the plans' bundle
 */
export async function* survey(
  runtime: Runtime,
  plans: readonly Plan[],
  nodes: readonly NodeId[],
  { usualMs, mostMs, patienceMs }: Effort,
): AsyncGenerator<CheckProgress> {
  const share = { usualMs: usualMs / plans.length, mostMs: mostMs / plans.length, patienceMs };
  const able = nodes.filter((node) => runtime.requests.reaches(node));
  const impact: Impact[] = [];
  const types: Impact[] = [];
  let keyCount = 0;
  for (const plan of plans) {
    const isStopped = impact.some(({ danger }) => danger !== undefined);
    const one = new FunctionSurvey(runtime, plan, share);
    for await (const count of one.run(isStopped ? [] : able))
      yield { keyCount: (keyCount += count) };
    const { danger: _, findings, ...examined } = one.impact;
    if (hasImpact(plan))
      impact.push({ ...one.impact, findings: findings.filter((each) => !isOfTypes(each)) });
    // Keys that are out of reach are reported once: with the impact, if the function has one.
    if (findings.some(isOfTypes) || (!hasImpact(plan) && !examined.isComplete))
      types.push({ ...examined, findings: findings.filter(isOfTypes) });
  }
  yield { keyCount, impact, ...(types.length > 0 && { types }) };
}

function isOfTypes({ type }: Finding): boolean {
  return type === "mistyped";
}

/** Runs a survey to its end, and returns only what deserves a warning. No list is empty. */
export async function warningsOf(steps: AsyncIterable<CheckProgress>): Promise<Surveyed> {
  let last: Surveyed = {};
  for await (const step of steps) last = step;
  const impact = (last.impact ?? [])
    .map((one) => ({ ...one, findings: one.findings.filter(({ type }) => type !== "migrated") }))
    .filter(
      ({ findings, danger, keyCount, isComplete }) =>
        findings.length > 0 || danger !== undefined || (keyCount === 0 && !isComplete),
    );
  const types = (last.types ?? []).filter(({ findings }) => findings.length > 0);
  return { ...(impact.length > 0 && { impact }), ...(types.length > 0 && { types }) };
}

class FunctionSurvey {
  readonly #runtime: Runtime;
  readonly #plan: Plan;
  readonly #effort: Effort;
  readonly #findings = new Findings();
  #cursors: readonly Cursor[];
  #keyCount = 0;
  /** The number of answers that have moved a cursor. */
  #stepCount = 0;
  #danger: string | undefined;

  constructor(runtime: Runtime, plan: Plan, effort: Effort) {
    this.#runtime = runtime;
    this.#plan = plan;
    this.#effort = effort;
    this.#cursors = Array.from({ length: runtime.routes.partitionCount }, (_, at) => [at, ""]);
    // Only an examination of all keys can rule these out.
    const suspect = (type: FindingType, detail: string): void =>
      this.#findings.add({ type, detail, keyCount: 0, examples: [] });
    if (plan.isRemoved) suspect("hidden-function", "");
    for (const field of plan.removedFields) suspect("hidden-field", field);
    if (plan.dueVersion !== undefined) suspect("outdated", String(plan.dueVersion));
  }

  get impact(): Impact {
    const isComplete = this.#cursors.length === 0;
    return {
      function: this.#plan.functionName,
      keyCount: this.#keyCount,
      isComplete,
      findings: this.#findings.list.filter(({ keyCount }) => keyCount > 0 || !isComplete),
      ...(this.#danger !== undefined && { danger: this.#danger }),
    };
  }

  /** Asks the nodes in turn, and yields the number of keys that each has examined. */
  async *run(nodes: readonly NodeId[]): AsyncGenerator<number> {
    const { platform, scheduler } = this.#runtime;
    const { usualMs, mostMs, patienceMs } = this.#effort;
    const beganAt = platform.clock.now();
    for (let idleMs = 0; nodes.length > 0 && idleMs <= patienceMs;) {
      if (idleMs > 0) await pause(scheduler, retryMs);
      const stepCount = this.#stepCount;
      for (const node of nodes) {
        yield await this.#ask(node);
        const limitMs = this.#keyCount < sampleKeysMin ? mostMs : usualMs;
        if (platform.clock.now() - beganAt >= limitMs) return;
        if (this.#cursors.length === 0 || this.#danger !== undefined) return;
      }
      idleMs = stepCount === this.#stepCount ? idleMs + retryMs : 0;
    }
  }

  async #ask(node: NodeId): Promise<number> {
    const { routes, requests, self } = this.#runtime;
    const isLed = ([partition]: Cursor): boolean => routes.primaryOf(partition) === node;
    const cursors = this.#cursors.filter(isLed);
    const others = this.#cursors.filter((cursor) => !isLed(cursor));
    if (cursors.length === 0 || (node !== self && !requests.peers.includes(node))) return 0;
    const durationMs = Math.min(turnMsMax, this.#effort.usualMs);
    const assignment = { plan: this.#plan, cursors, durationMs };
    const answer = await ask(this.#runtime, node, "examine", assignment).catch((error: unknown) => {
      if (this.#plan.bundleId !== undefined && (error as LatticeError).code === "unavailable")
        this.#danger = `${node} stopped answering while it tried migrate and index`;
      return null;
    });
    if (answer === null) return 0;
    for (const finding of answer.findings) this.#findings.add(finding);
    if (JSON.stringify(answer.cursors) !== JSON.stringify(cursors)) this.#stepCount += 1;
    this.#cursors = [...others, ...answer.cursors];
    this.#keyCount += answer.keyCount;
    this.#danger = answer.danger;
    return answer.keyCount;
  }
}
