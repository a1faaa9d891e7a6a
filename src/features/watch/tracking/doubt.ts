/** Notices when a host cannot rely on being told of changes, and so must run its queries again. */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";

export class Doubt {
  readonly #runtime: Runtime;
  /** The epoch of the routes when the doubt was last cleared, or -1 if it has been raised since. */
  #epoch = -1;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Whether something has happened. A new primary counts, because the old one may not know. */
  get isRaised(): boolean {
    return this.#epoch !== this.#runtime.routes.epoch;
  }

  /** A member without a link leaves doubt too: reads can reach it by a detour, but it cannot report. */
  get exists(): boolean {
    const runtime = this.#runtime;
    const isCutOff = (id: NodeId): boolean =>
      mayBeAlive(runtime, id) && !runtime.requests.reaches(id);
    return this.isRaised || [...runtime.cluster.members.keys()].some(isCutOff);
  }

  raise(): void {
    this.#epoch = -1;
  }

  clear(): void {
    this.#epoch = this.#runtime.routes.epoch;
  }
}

export function mayBeAlive({ cluster }: Runtime, node: NodeId): boolean {
  const status = cluster.members.get(node)?.status;
  return status === "alive" || status === "suspect";
}
