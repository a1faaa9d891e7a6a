/**
 * The format of the cluster: what its nodes may write into commits and onto disks. A link agrees on a
 * protocol for itself, but a commit is encoded once for all copies, so the format is the same on all
 * nodes, and rises only when the operator finishes an upgrade.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Links } from "../links/links.ts";

/** The format of the last release, and the newest. Each came with the protocol of the same number. */
export const previousFormat = 8;
export const newestFormat = 9;

/** What needs the newest format, in the words in which operators are told. */
export const unlockedByNewestFormat: readonly string[] = ["consistent backups"];

export interface ClusterFormatOptions {
  readonly format: number;
  readonly links: Pick<Links, "link">;
}

export class ClusterFormat {
  readonly #options: ClusterFormatOptions;

  constructor(options: ClusterFormatOptions) {
    this.#options = options;
  }

  /** For choosing between an old way and a new one. The new one still begins with `require`. */
  get current(): number {
    return this.#options.format;
  }

  /**
   * To be called before anything is written or begun that needs the newest format.
   * @param what the subject of the error's sentence, such as "a consistent backup"
   * @throws LatticeError `failed_precondition` until the upgrade is finished
   */
  require(what: string): void {
    if (this.current === newestFormat) return;
    throw new LatticeError(
      "failed_precondition",
      `${what} needs cluster format ${newestFormat}, and this cluster has ${this.current}: ` +
        "upgrade every node, then run `latticework upgrade finish`",
    );
  }

  /** Whether a node is linked and reads the messages of the newest protocol, whatever the format. */
  isUpgraded(node: NodeId): boolean {
    return (this.#options.links.link(node)?.data?.protocol ?? 0) >= newestFormat;
  }
}
