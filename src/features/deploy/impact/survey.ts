/**
 * Gathers the impact of other code from the primaries of the keys. At first the nodes take turns, and
 * the survey ends when one is lost, so code that blocks or ends every process affects only one node.
 */
import type { Finding, FindingType, Impact } from "../../../model/deploy-impact.ts";
import type { LatticeError } from "../../../model/error.ts";
import type { NodeId } from "../../../model/ids.ts";
import { pause } from "../../../platform/pause.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Bundle } from "../releases.ts";
import { ask } from "../requests.ts";
import type { Cursor, Examined } from "./examine-keys.ts";
import { Findings } from "./findings.ts";
import type { Plan } from "./plan.ts";

/** The time that all functions and nodes share for the sample. */
const sampleMs = 2_000;
const turnMs = 1_000;
/** How long to wait for partitions without a primary. */
const patienceMs = 30_000;
const retryMs = 500;

/** Carries out plans. No method throws for a node that fails. */
export class Survey {
  readonly #runtime: Runtime;
  readonly #functions: readonly FunctionSurvey[];
  readonly #bundle: Bundle | undefined;
  /** The lives of the nodes that have been told to load the bundle since the survey began. */
  readonly #reloaded = new Set<string>();
  /** The nodes that have stopped answering while they tried the code. */
  readonly #lost = new Set<NodeId>();
  #lossesMax = 0;

  /** @param bundle the code to try, for nodes that start during the survey */
  constructor(runtime: Runtime, plans: readonly Plan[], bundle?: Bundle) {
    this.#runtime = runtime;
    this.#functions = plans.map((plan) => new FunctionSurvey(plan, runtime.routes.partitionCount));
    this.#bundle = bundle;
  }

  get keyCount(): number {
    return this.#functions.reduce((sum, { keyCount }) => sum + keyCount, 0);
  }

  get impact(): readonly Impact[] {
    return this.#functions.map(({ impact }) => impact);
  }

  /** Gives each node one short turn for each function, one after the other, and yields after each. */
  async *sample(): AsyncGenerator<void> {
    const nodes = this.#nodes();
    const durationMs = Math.min(turnMs, sampleMs / (this.#functions.length * nodes.length));
    for (const one of this.#functions)
      for (const node of nodes) {
        if (this.#isOver) return;
        await this.#ask(one, node, durationMs);
        yield;
      }
  }

  /**
   * Examines the keys that the sample has left, on all nodes at once, and yields about every second.
   * @param lossesMax how many nodes may be lost meanwhile without the code being blamed
   */
  async *rest(lossesMax: number): AsyncGenerator<void> {
    this.#lossesMax = lossesMax;
    for (let idleMs = 0; idleMs <= patienceMs;) {
      if (idleMs > 0) await pause(this.#runtime.scheduler, retryMs);
      idleMs += retryMs;
      for (const one of this.#functions.filter(({ cursors }) => cursors.length > 0)) {
        const moves = await Promise.all(this.#nodes().map((node) => this.#ask(one, node, turnMs)));
        if (moves.includes(true)) idleMs = 0;
        yield;
        if (this.#isOver) return;
      }
      if (this.#isOver) return;
    }
  }

  get #isOver(): boolean {
    const all = this.#functions;
    return all.some(({ danger }) => danger) || all.every(({ cursors }) => cursors.length === 0);
  }

  #nodes(): NodeId[] {
    const { self, requests, cluster } = this.#runtime;
    const peers = requests.peers.filter((node) => cluster.members.get(node)?.status !== "dead");
    return [self, ...peers].filter((node) => requests.reaches(node));
  }

  /** Has a node examine the partitions that it leads, and returns whether it has got further. */
  async #ask(one: FunctionSurvey, node: NodeId, durationMs: number): Promise<boolean> {
    const { routes, requests, self } = this.#runtime;
    const { plan } = one;
    const cursors = one.cursors.filter(([partition]) => routes.primaryOf(partition) === node);
    if (this.#isOver || cursors.length === 0) return false;
    if (node !== self && !requests.peers.includes(node)) return false;
    try {
      const answer = await ask(this.#runtime, node, "examine", { plan, cursors, durationMs });
      if (answer === null) return await this.#reload(node);
      one.add(cursors, answer);
      return JSON.stringify(answer.cursors) !== JSON.stringify(cursors);
    } catch (error) {
      if (plan.bundleId !== undefined && (error as LatticeError).code === "unavailable")
        this.#lost.add(node);
      if (this.#lost.size > this.#lossesMax)
        one.danger ??= `${node} stopped answering while it tried the code on its keys`;
      return false;
    }
  }

  /** Has a node load the bundle, which it lacks if it has started since the others loaded it. */
  async #reload(node: NodeId): Promise<boolean> {
    const life = `${node} ${this.#runtime.cluster.members.get(node)?.boot}`;
    if (this.#bundle === undefined || this.#reloaded.has(life)) return false;
    const problem = await ask(this.#runtime, node, "verify", this.#bundle).catch(() => undefined);
    if (problem !== undefined) this.#reloaded.add(life);
    return problem === "";
  }
}

/** Leaves out of a survey's impact what deserves no warning. */
export function warningsIn(impact: readonly Impact[]): readonly Impact[] {
  return impact
    .map((one) => ({ ...one, findings: one.findings.filter(({ type }) => type !== "migrated") }))
    .filter(
      ({ findings, danger, keyCount, isComplete }) =>
        findings.length > 0 || danger !== undefined || (keyCount === 0 && !isComplete),
    );
}

/** What is known of the keys of one function, and which of them are left. */
class FunctionSurvey {
  readonly plan: Plan;
  readonly #findings = new Findings();
  cursors: readonly Cursor[];
  keyCount = 0;
  danger: string | undefined;

  constructor(plan: Plan, partitionCount: number) {
    this.plan = plan;
    this.cursors = Array.from({ length: partitionCount }, (_, at) => [at, ""]);
    // Only an examination of all keys can rule these out.
    const suspect = (type: FindingType, detail: string): void =>
      this.#findings.add({ type, detail, keyCount: 0, examples: [] });
    if (plan.isRemoved) suspect("hidden-function", "");
    for (const field of plan.removedFields) suspect("hidden-field", field);
    if (plan.dueVersion !== undefined) suspect("outdated", String(plan.dueVersion));
  }

  /** Takes in a node's answer about these cursors. */
  add(asked: readonly Cursor[], { findings, cursors, keyCount, danger }: Examined): void {
    for (const finding of findings) this.#findings.add(finding);
    const done = new Set(asked);
    this.cursors = [...this.cursors.filter((cursor) => !done.has(cursor)), ...cursors];
    this.keyCount += keyCount;
    this.danger ??= danger;
  }

  get impact(): Impact {
    const isComplete = this.cursors.length === 0;
    const isOpen = ({ keyCount }: Finding): boolean => keyCount > 0 || !isComplete;
    return {
      function: this.plan.functionName,
      keyCount: this.keyCount,
      isComplete,
      findings: this.#findings.list.filter(isOpen),
      ...(this.danger !== undefined && { danger: this.danger }),
    };
  }
}
