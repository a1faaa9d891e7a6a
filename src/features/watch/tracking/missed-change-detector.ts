/**
 * Finds the nodes that may have failed to report a change: those whose link has broken, or that have
 * lost a partition. The node that runs a watched query repeats it if it has read from one of them.
 */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";

export class MissedChangeDetector {
  readonly #runtime: Runtime;
  readonly #raised = new Set<NodeId>();
  /** The primary of each partition when the doubt was last taken, and the epoch of those routes. */
  readonly #primaries: NodeId[] = [];
  #epoch = -1;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /**
   * Whether `take` may have a new node to report: one was passed to `raise`, or the routes have
   * changed, which may have replaced a primary.
   */
  get isRaised(): boolean {
    return this.#raised.size > 0 || this.#epoch !== this.#runtime.routes.epoch;
  }

  /** Like `isRaised`, but also true for as long as a living member cannot be reached. */
  get exists(): boolean {
    return this.isRaised || this.#cutOff().length > 0;
  }

  raise(node: NodeId): void {
    this.#raised.add(node);
  }

  /** Returns the nodes that have been in doubt since the last call. */
  take(): NodeId[] {
    this.#noteReplacedPrimaries();
    const nodes = new Set([...this.#raised, ...this.#cutOff()]);
    this.#raised.clear();
    return [...nodes];
  }

  #noteReplacedPrimaries(): void {
    const { routes } = this.#runtime;
    if (this.#epoch === routes.epoch) return;
    this.#epoch = routes.epoch;
    for (let partition = 0; partition < routes.partitionCount; partition++) {
      const [before = "", now] = [this.#primaries[partition], routes.primaryOf(partition)];
      if (before !== now && before !== "") this.#raised.add(before);
      this.#primaries[partition] = now;
    }
  }

  /** The living members that requests cannot reach. Reads may be forwarded to them, but they cannot report. */
  #cutOff(): NodeId[] {
    const runtime = this.#runtime;
    const isCutOff = (id: NodeId): boolean =>
      mayBeAlive(runtime, id) && !runtime.requests.reaches(id);
    return [...runtime.cluster.members.keys()].filter(isCutOff);
  }
}

export function mayBeAlive({ cluster }: Runtime, node: NodeId): boolean {
  const status = cluster.members.get(node)?.status;
  return status === "alive" || status === "suspect";
}
