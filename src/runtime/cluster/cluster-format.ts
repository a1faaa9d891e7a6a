/**
 * The cluster format determines what nodes may write into commits and onto disks. Each connection
 * negotiates its own protocol version, but a commit is encoded once for all replicas. The format is
 * therefore the same on all nodes, and rises only when the operator finishes an upgrade
 * (`finish-upgrade.ts`).
 *
 * A node never runs below `oldestFormat`. It holds the steps up to that format as finished from its
 * start, and so finishes them for every data folder, bucket and node that it meets. Formats only
 * add, so nothing has to be converted. A peer adopts the stages in the handshake, before any data.
 *
 * When a node reaches a new stage of an upgrade, it first tells its disk and its peers, so that
 * neither receives data in a format that it has not been told about.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { newestFormat, oldestFormat } from "../../model/version.ts";
import type { Platform } from "../../platform/platform.ts";
import type { FormatStages, RefusedMessage } from "../../wire/messages.ts";
import type { Buggify } from "../buggify.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import { refusal, type Greeting } from "../links/handshake.ts";
import type { Links } from "../links/links.ts";
import { RefusalLog } from "../links/refusal-log.ts";
import {
  areSameStages,
  commonStages,
  formatAt,
  protocolDemandedAt,
  stagesBy,
  stagesIn,
  stagesOf,
  stepDemandedAt,
} from "./format-stage.ts";
import type { Format } from "./format-steps.ts";

export interface ClusterFormatOptions {
  readonly platform: Pick<Platform, "clock" | "logger">;
  readonly links: Pick<Links, "link" | "upLinks">;
  readonly disk: Pick<NodeDisk, "owner" | "note"> | undefined;
  readonly buggify: Buggify | undefined;
}

export class ClusterFormat {
  readonly #options: ClusterFormatOptions;
  readonly #refusals: RefusalLog;
  readonly #oldest: Format;
  #stages: FormatStages;
  #current: Format;
  /** The newest format that `require` has secured, so that its further calls cost nothing. */
  #required = 0;
  #hasLoggedFinish = false;

  constructor(options: ClusterFormatOptions) {
    const { platform, disk, buggify } = options;
    this.#options = options;
    this.#refusals = new RefusalLog(platform.clock, platform.logger);
    this.#oldest = buggify?.oldestFormat ?? oldestFormat;
    const found = disk?.owner ? stagesOf(disk.owner) : firstStages(buggify?.format);
    const ended = stagesBy(({ format }) => (format <= this.#oldest ? "finished" : undefined));
    this.#stages = { ...found, ...ended };
    this.#current = formatAt(this.#stages);
    this.#logIfFinishing(found, "its data folder");
  }

  get stages(): FormatStages {
    return this.#stages;
  }

  /**
   * The newest cluster format that may be used. Code must still call `require` before it writes in
   * that format.
   */
  get current(): Format {
    return this.#current;
  }

  /**
   * Checks that the cluster has at least the given format, and keeps it from ever falling below it.
   * Call this before writing or starting anything that needs the format.
   * @param what the subject of the error message, such as "a consistent backup"
   * @throws LatticeError `failed_precondition` until the upgrade is finished
   */
  require(format: Format, what: string): void {
    if (format <= this.#required) return;
    if (this.current < format) {
      throw new LatticeError(
        "failed_precondition",
        `${what} needs cluster format ${format}, and this cluster has format ${this.current}: ` +
          "upgrade every node, then run `latticework upgrade finish`",
      );
    }
    this.advance(stagesBy((step) => (step.format <= format ? "native" : undefined)));
    this.#required = format;
  }

  /**
   * Takes over the upgrade stages of an earlier cluster, whose state this node is about to load.
   * @param what names that state in the error message
   * @throws LatticeError `failed_precondition` if this node is bound to an older format
   */
  inherit(stages: FormatStages, what: string): void {
    if (!this.advance(stages)) this.require(formatAt(stages), what);
    this.#logIfFinishing(stages, what);
  }

  /**
   * Whether another node is linked with at least this protocol version, regardless of the cluster
   * format.
   */
  speaks(node: NodeId, protocol: number): boolean {
    return (this.#options.links.link(node)?.data?.protocol ?? 0) >= protocol;
  }

  /**
   * Merges a connecting node's progress in upgrading the cluster format into this node's own.
   * Returns a refusal if their formats are incompatible.
   */
  admit({ node, protocol, features }: Greeting): RefusedMessage | undefined {
    const theirs = stagesIn(features);
    const isShutOut = protocol < protocolDemandedAt(this.#stages);
    if (!isShutOut && this.advance(theirs)) {
      this.#logIfFinishing(theirs, `the node ${node.id}`);
      return undefined;
    }
    const refused =
      (isShutOut ? refuseOlder(this.#stages) : undefined) ?? refuseMerge(this.#stages, theirs);
    const { id, address } = node;
    const fields = { peer: id, address, message: refused.message };
    this.#refusals.warn("refused a node of another cluster format", address, fields);
    return refused;
  }

  /**
   * Tells a newly connected node how far the upgrade of the cluster format has got, which may have
   * changed since the handshake. This must be the first message on a link.
   */
  linkUp(node: NodeId): void {
    const link = this.#options.links.link(node);
    if (!this.speaks(node, protocolDemandedAt(this.#stages))) return link?.terminate();
    link?.send("data", { type: "format", ...this.#stages });
  }

  /**
   * Adopts a connected node's reported progress in upgrading the cluster format, or drops the link
   * if it is incompatible with this node's.
   */
  heard(node: NodeId, stages: FormatStages): void {
    if (!this.advance(stages)) this.#options.links.link(node)?.terminate();
  }

  /**
   * Advances this node's progress in upgrading the cluster format, then stores and announces it.
   * Progress never goes backward. Returns false if `to` is incompatible.
   */
  advance(to: Partial<FormatStages>): boolean {
    const before = this.#stages;
    const stages = commonStages(before, to);
    if (stages === undefined) return false;
    if (areSameStages(stages, before)) return true;
    const { platform, disk, links } = this.#options;
    this.#stages = stages;
    this.#current = formatAt(stages);
    disk?.note(stages);
    for (const link of [...links.upLinks()]) this.linkUp(link.identity.id);
    platform.logger.info(`the cluster uses format ${this.current}`, { ...stages });
    return true;
  }

  /** Tells the operator, once, if `what` was in a format that this node does not run in. */
  #logIfFinishing(found: FormatStages, what: string): void {
    const format = formatAt(found);
    if (format >= this.#oldest || this.#hasLoggedFinish) return;
    this.#hasLoggedFinish = true;
    this.#options.platform.logger.warn(
      `this node has finished the upgrade to cluster format ${this.#oldest}, because ${what} had ` +
        `format ${format}: versions that do not know format ${this.#oldest} are shut out for good. ` +
        "If such a node still runs, upgrade it now: the calls that it serves alone are lost",
    );
  }
}

/**
 * Returns the initial format-upgrade state of a node without data. Simulations can pass an older
 * `format` to start in.
 */
function firstStages(format: Format = newestFormat): FormatStages {
  return stagesOf(stagesBy((step) => (step.format <= format ? "fresh" : "upgrading")));
}

/**
 * Builds the refusal for a node that runs the previous release. A `protocol_mismatch` makes a
 * joining node exit, so it is sent only once the upgrade is finished. While the upgrade is being
 * finished, the refusal is `not_ready`.
 */
function refuseOlder(stages: FormatStages): RefusedMessage | undefined {
  const { field, format } = stepDemandedAt(stages)!;
  if (stages[field] === "finished") {
    return refusal(
      "protocol_mismatch",
      `this cluster has finished its upgrade to format ${format}, which your version of ` +
        "latticework does not know: upgrade this node",
    );
  }
  if (stages[field] !== "promised") return undefined;
  return refusal(
    "not_ready",
    `this cluster is finishing its upgrade to format ${format}: start your node with the ` +
      "new version of latticework, and run `latticework upgrade finish` again",
  );
}

function refuseMerge(mine: FormatStages, theirs: FormatStages): RefusedMessage {
  const formats = [formatAt(mine), formatAt(theirs)];
  return refusal(
    "not_ready",
    `a cluster that was created in format ${Math.max(...formats)} cannot merge with one in format ` +
      `${Math.min(...formats)}: restart the nodes of the newer cluster without data and with --join, ` +
      "or upgrade the older cluster and run `latticework upgrade finish` there",
  );
}
