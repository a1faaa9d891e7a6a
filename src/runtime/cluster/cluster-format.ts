/**
 * The format of the cluster: what its nodes may write into commits and onto disks. A link agrees on a
 * protocol for itself, but a commit is encoded once for all copies, so the format is the same on all
 * nodes, and rises only when the operator finishes an upgrade (`finish-upgrade.ts`).
 *
 * A node passes a new stage to its disk and its links before anything else, so neither gets bytes of a
 * format before it has heard of that format.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import type { FormatStage, RefusedMessage } from "../../wire/messages.ts";
import type { Buggify } from "../buggify.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import { refusal, type Greeting } from "../links/handshake.ts";
import type { Links } from "../links/links.ts";
import { RefusalLog } from "../links/refusal-log.ts";
import {
  admitsPrevious,
  commonStage,
  formatAt,
  newestFormat,
  previousFormat,
  stageIn,
} from "./format-stage.ts";

export { newestFormat };

/** What needs the newest format, in the words in which operators are told. */
export const unlockedByNewestFormat: readonly string[] = [
  "consistent backups",
  "tasks",
  "transactions",
  "deploys",
];

export interface ClusterFormatOptions {
  readonly platform: Pick<Platform, "clock" | "logger">;
  readonly links: Pick<Links, "link" | "upLinks">;
  readonly disk: Pick<NodeDisk, "owner" | "noteStage"> | undefined;
  readonly buggify: Buggify | undefined;
}

export class ClusterFormat {
  readonly #options: ClusterFormatOptions;
  readonly #refusals: RefusalLog;
  #stage: FormatStage;

  constructor(options: ClusterFormatOptions) {
    const { platform, disk, buggify } = options;
    this.#options = options;
    this.#refusals = new RefusalLog(platform.clock, platform.logger);
    const isEmpty = disk?.owner === undefined && buggify?.format === undefined;
    this.#stage = disk?.owner?.stage ?? (isEmpty ? "fresh" : "upgrading");
  }

  get stage(): FormatStage {
    return this.#stage;
  }

  /** For choosing between an old way and a new one. The new one still begins with `require`. */
  get current(): number {
    return formatAt(this.#stage);
  }

  /**
   * To be called before anything is written or begun that needs the newest format. From then on the
   * format never falls.
   * @param what the subject of the error's sentence, such as "a consistent backup"
   * @throws LatticeError `failed_precondition` until the upgrade is finished
   */
  require(what: string): void {
    if (this.#stage === "fresh") this.advance("native");
    if (this.current === newestFormat) return;
    throw new LatticeError(
      "failed_precondition",
      `${what} needs cluster format ${newestFormat}, and this cluster has format ${this.current}: ` +
        "upgrade every node, then run `latticework upgrade finish`",
    );
  }

  /** Whether a node is linked and reads the messages of the newest protocol, whatever the format. */
  isUpgraded(node: NodeId): boolean {
    return (this.#options.links.link(node)?.data?.protocol ?? 0) >= newestFormat;
  }

  /** Takes on the stage of a node that is about to be linked. @returns the refusal, if it must not be */
  admit({ node, protocol, features }: Greeting): RefusedMessage | undefined {
    const isShutOut = protocol < newestFormat && !admitsPrevious(this.#stage);
    if (!isShutOut && this.advance(stageIn(features))) return undefined;
    const refused = refusalAt(this.#stage);
    const { id, address } = node;
    const fields = { peer: id, address, message: refused.message };
    this.#refusals.warn("refused a node of another cluster format", address, fields);
    return refused;
  }

  /** The stage may have changed since the handshake. To be called before anything else is sent. */
  linkUp(node: NodeId): void {
    if (!this.isUpgraded(node)) return;
    this.#options.links.link(node)?.send("data", { type: "format", stage: this.#stage });
  }

  /** A linked node has reached a stage. */
  heard(node: NodeId, stage: FormatStage): void {
    if (!this.advance(stage)) this.#options.links.link(node)?.terminate();
  }

  /** Goes on to a stage, unless it is there or beyond. @returns false if it cannot get there */
  advance(to: FormatStage): boolean {
    const stage = commonStage(this.#stage, to);
    if (stage === undefined) return false;
    if (stage === this.#stage) return true;
    const { platform, disk, links } = this.#options;
    this.#stage = stage;
    disk?.noteStage(stage);
    for (const link of [...links.upLinks()]) {
      if (this.isUpgraded(link.identity.id)) link.send("data", { type: "format", stage });
      else if (!admitsPrevious(stage)) link.terminate();
    }
    platform.logger.info(`the cluster uses format ${this.current}`, { stage });
    return true;
  }
}

/** Only a cluster whose upgrade is finished gives a mismatch, which ends a node of the last release. */
function refusalAt(stage: FormatStage): RefusedMessage {
  if (stage === "finished") {
    return refusal(
      "protocol_mismatch",
      `this cluster has finished its upgrade to format ${newestFormat}, and your version of ` +
        `latticework only knows format ${previousFormat}: upgrade this node`,
    );
  }
  if (stage === "promised") {
    return refusal(
      "not_ready",
      `this cluster is finishing its upgrade to format ${newestFormat}: start your node with the ` +
        "new version of latticework, and run `latticework upgrade finish` again",
    );
  }
  return refusal(
    "not_ready",
    `a cluster that was created in format ${newestFormat} cannot merge with one in format ` +
      `${previousFormat}: restart the nodes of the newer cluster without data and with --join, or ` +
      "upgrade the older cluster and run `latticework upgrade finish` there",
  );
}
