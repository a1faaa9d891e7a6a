/**
 * Tells a host which nodes its runs have not read from. A node may fail before it has reported a
 * read, so its silence proves nothing. Its answer to a question asked after the run does.
 */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { heldOperation, isWhole, requestOptions, type Report } from "./requests.ts";

/** The least pause between two rounds of questions, for each node that is asked. */
const pausePerNodeMs = 25;

export class RollCall {
  readonly #runtime: Runtime;
  readonly #receive: (report: Report) => void;
  /** For each node, how many runs had ended when it was asked the last question that it answered. */
  readonly #answered = new Map<NodeId, number>();
  /** When each question was asked that is still open. */
  readonly #asking = new Map<NodeId, number>();
  /** How long each node's last question was open. */
  readonly #tookMs = new Map<NodeId, number>();
  #endedCount = 0;
  #nextAt = 0;

  constructor(runtime: Runtime, receive: (report: Report) => void) {
    this.#runtime = runtime;
    this.#receive = receive;
  }

  /** Notes the end of a run, and returns its number. */
  ended(): number {
    return ++this.#endedCount;
  }

  /** Whether a node would have reported by now if this run had read from it. */
  covers(node: NodeId, run: number): boolean {
    return run <= (this.#answered.get(node) ?? 0);
  }

  /** How long a node can be expected to take for an answer, judging by its latest questions. */
  lagMsOf(node: NodeId): number {
    const now = this.#runtime.platform.clock.now();
    return Math.max(this.#tookMs.get(node) ?? 0, now - (this.#asking.get(node) ?? now));
  }

  /** Asks the nodes that have not answered for the latest run. */
  ask(): void {
    const { requests, self, platform } = this.#runtime;
    const [count, now] = [this.#endedCount, platform.clock.now()];
    if (now < this.#nextAt) return;
    const isDue = (node: NodeId): boolean => !this.covers(node, count) && !this.#asking.has(node);
    const nodes = [self, ...requests.peers].filter(isDue);
    this.#nextAt = now + nodes.length * pausePerNodeMs;
    for (const node of nodes) void this.#askOne(node, count);
  }

  async #askOne(node: NodeId, count: number): Promise<void> {
    const { requests, self, platform } = this.#runtime;
    const askedAt = platform.clock.now();
    this.#asking.set(node, askedAt);
    const asked = requests.ask(node, heldOperation, self, requestOptions);
    const report = await asked.catch(() => undefined);
    this.#asking.delete(node);
    this.#tookMs.set(node, platform.clock.now() - askedAt);
    if (report === undefined) return;
    this.#receive(report);
    if (isWhole(report)) this.#answered.set(node, count);
  }
}
