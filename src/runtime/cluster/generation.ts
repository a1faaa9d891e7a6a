/**
 * Keeps clusters of the same name apart (rule 20 of `replication/README.md`). A node belongs to the
 * cluster that it has created, has copies of, or has met first, and links with no other. Only a
 * founder may give way: it gives up its cluster, and joins the other.
 *
 * Restoring a backup or an export begins a *generation*: a record of the restore, which every node
 * stores and passes on. A cluster with a generation never gives way, because the older cluster may
 * be the one that it replaces.
 *
 * A cluster with a bucket always has a generation. The generation also says whether the cluster's
 * background work is held, which the manual calls paused. A later restore outranks an earlier one,
 * and within one restore, resuming outranks holding. So all nodes end up with the same generation.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Generation, NodeIdentity, RefusedMessage } from "../../wire/messages.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import { refusal } from "../links/handshake.ts";
import type { Links } from "../links/links.ts";
import { RefusalLog } from "../links/refusal-log.ts";
import type { Partitions } from "../partitions/partitions.ts";
import { timeInId } from "./bootstrap.ts";

/** The cluster that a node's data comes from. An empty node has no `genesis` (cluster id). */
export interface Origin {
  readonly genesis: string | undefined;
  /**
   * The wall-clock time at which the node's cluster was restored from a backup or an export, if it
   * was.
   */
  readonly restoredAt?: number | undefined;
  readonly heldAt?: number | undefined;
  /** Whether the node would give way to an older cluster that counts it as a member. */
  readonly isFounder?: boolean;
  /** Whether the node would give way to any cluster, because it is alone and has no keys. */
  readonly isBlank?: boolean;
}

/** What it takes from the rest of the node to decide who gives way, and to do so. */
export interface GivingWay {
  /** Whether no other node is linked, awaited or owns a copy, as far as this node knows. */
  isAlone(): boolean;
  /** Whether the node with this id is a member that is missing. */
  isMissing(node: NodeId): boolean;
  /** Stops serving and sets all keys aside. Calls `done` when the node holds nothing any more. */
  abandon(done: () => void): void;
}

export interface GenerationFenceOptions extends GivingWay {
  readonly platform: Pick<Platform, "clock" | "logger">;
  readonly disk: Pick<NodeDisk, "owner" | "note" | "restored"> | undefined;
  readonly links: Pick<Links, "link" | "upLinks" | "dial" | "drop">;
  readonly partitions: Pick<Partitions, "held">;
  /** Called when the cluster begins or stops holding its background work. */
  holdChanged(isHeld: boolean): void;
}

const refusalText =
  "these nodes belong to two clusters of the same name, which are never merged: export what you " +
  "need from the one that you no longer want, and start its nodes with empty data folders and --join";

export class GenerationFence {
  readonly #options: GenerationFenceOptions;
  readonly #refusals: RefusalLog;
  #generation: Generation | undefined;
  #genesis: string | undefined;
  /** Whether this process has created its cluster. */
  #hasCreated = false;
  /** The cluster that this process has given up, and whose other nodes must not draw it back in. */
  #abandoned: string | undefined;
  #isGivingWay = false;

  constructor(options: GenerationFenceOptions) {
    const { platform, disk } = options;
    this.#options = options;
    this.#refusals = new RefusalLog(platform.clock, platform.logger);
    const stored = [...(disk?.restored.values() ?? [])].flatMap(({ copy }) => copy?.genesis ?? []);
    const { generation } = disk?.owner ?? {};
    // A folder that has lost its copies still has the record of their generation.
    if (stored.some((genesis) => genesis === generation?.genesis)) this.#generation = generation;
    const noted = disk?.restored.size ? disk.owner?.genesis : undefined;
    this.#genesis = this.#generation?.genesis ?? stored.sort()[0] ?? noted;
  }

  get generation(): Generation | undefined {
    return this.#generation;
  }

  /** The id of this node's cluster, once it has created or met one. */
  get genesis(): string | undefined {
    return this.#genesis;
  }

  /** The time at which a held copy stands, or 0 if the cluster is not held. */
  get heldAt(): number {
    return this.#generation?.heldAt ?? 0;
  }

  /** The handshake's feature strings that state which cluster this node's data comes from. */
  get features(): string[] {
    const { genesis, restoredAt, isFounder, isBlank } = this.#origin;
    if (genesis === undefined) return [];
    if (restoredAt === undefined)
      return [
        `genesis=${genesis}`,
        ...(isFounder ? ["founder"] : []),
        ...(isBlank ? ["blank"] : []),
      ];
    return [`genesis=${genesis}`, `restored=${restoredAt}`, `held=${this.heldAt}`];
  }

  /** Call this when the node creates a cluster, before it sends anything about its partitions. */
  created(genesis: string): void {
    this.#hasCreated = true;
    this.#belongTo(genesis);
  }

  /**
   * Marks the cluster as restored, so that it never gives way to the cluster that the data came
   * from. Call this before restoring. It does nothing if the cluster is already marked.
   * @param genesis the id of the cluster, if this node is only about to create it
   */
  begin(genesis = this.#genesis, heldAt = 0): void {
    if (genesis === undefined || this.#generation?.genesis === genesis) return;
    this.#generation = undefined;
    const { platform } = this.#options;
    this.#adopt({ genesis, restoredAt: Math.floor(platform.clock.wallNow()), heldAt });
  }

  /** Marks the cluster as restored, and holds its background work. Expiry stands at `heldAt`. */
  hold(heldAt: number): void {
    const { genesis } = this;
    if (genesis === undefined) return;
    const now = Math.floor(this.#options.platform.clock.wallNow());
    const restoredAt = Math.max(now, (this.#generation?.restoredAt ?? 0) + 1);
    this.#adopt({ genesis, restoredAt, heldAt });
  }

  /** Lets a held copy run its background work, on all nodes. */
  resume(): void {
    if (this.#generation !== undefined) this.#adopt({ ...this.#generation, heldAt: 0 });
  }

  /** Returns a refusal if the peer belongs to another cluster, and sees to it that the right node gives way. */
  refuse(peer: NodeIdentity, features: readonly string[]): RefusedMessage | undefined {
    const theirs = originIn(features);
    return this.#fits(theirs.genesis) ? undefined : this.#refuseStranger(peer, theirs);
  }

  #refuseStranger({ id, address }: NodeIdentity, theirs: Origin): RefusedMessage {
    const own = this.#origin;
    const isOlder = beganAt(theirs) < beganAt(own);
    if (own.isBlank && (isOlder || !theirs.isBlank)) this.#giveWay(address);
    if (this.#isGivingWay) return refusal("not_ready", "it is giving up a cluster of its own");
    if (own.genesis === undefined) return refusal("other_cluster", refusalText);
    if (theirs.isBlank || (own.isFounder && isOlder)) {
      // Only the peer can tell who gives way, and it does so when it is dialled.
      this.#options.links.dial(address);
      return refusal("not_ready", "it has a cluster of its own, and checks which of the two stays");
    }
    if (theirs.isFounder && beganAt(own) < beganAt(theirs) && this.#options.isMissing(id))
      return refusal("older_cluster", `${id} is a member of an older cluster`);
    const fields = { peer: id, address, message: refusalText };
    this.#refusals.warn("refused a node of another cluster", address, fields);
    return refusal("other_cluster", refusalText);
  }

  /** Called when the older cluster at `address` has answered that it counts this node as a member. */
  metOlder(address: string): void {
    if (this.#origin.isFounder) this.#giveWay(address);
  }

  /**
   * Adopts the cluster id and the time of any restore from a connecting node's handshake, unless
   * this node already has them. An empty node thus cannot bridge two clusters.
   */
  admitted(features: readonly string[]): void {
    const { genesis, restoredAt = 0, heldAt = 0 } = originIn(features);
    if (genesis !== undefined) this.learn({ genesis, restoredAt, heldAt });
  }

  /** Tells a newly connected node of this node's cluster, which may have changed since the handshake. */
  linkUp(node: NodeId): void {
    if (this.#genesis === undefined) return;
    const { genesis, restoredAt } = this.#generation ?? { genesis: this.#genesis, restoredAt: 0 };
    this.#options.links
      .link(node)
      ?.send("data", { type: "generation", genesis, restoredAt, heldAt: this.heldAt });
  }

  /** Handles a linked node's report of its cluster. The two may have linked before either had one. */
  heard(node: NodeId, { genesis, restoredAt, heldAt }: Generation): void {
    if (this.#fits(genesis)) this.learn({ genesis, restoredAt, heldAt });
    else this.#options.links.drop(node);
  }

  /** Whether this node may be linked with one of this cluster, or of none. */
  #fits(genesis: string | undefined): boolean {
    if (this.#isGivingWay) return false;
    if (genesis === undefined) return true;
    return this.#genesis === undefined ? genesis !== this.#abandoned : genesis === this.#genesis;
  }

  /** Adopts what a node of the same cluster says of it, if that is news. */
  learn(report: Generation): void {
    if (report.restoredAt > 0) this.#adopt(report);
    else this.#belongTo(report.genesis);
  }

  #belongTo(genesis: string): void {
    if (genesis === this.#genesis) return;
    this.#genesis = genesis;
    for (const link of this.#options.links.upLinks()) this.linkUp(link.identity.id);
  }

  #giveWay(address: string): void {
    const { links, platform } = this.#options;
    const what = `this node gives up the cluster that it has created, and joins the one at ${address}`;
    if (this.#origin.isBlank) platform.logger.info(what);
    else platform.logger.warn(`${what}. Its keys are set aside. Start it with --join from now on`);
    this.#abandoned = this.#genesis;
    this.#genesis = undefined;
    this.#hasCreated = false;
    this.#isGivingWay = true;
    for (const { identity } of [...links.upLinks()]) links.drop(identity.id);
    this.#options.abandon(() => {
      this.#isGivingWay = false;
      links.dial(address);
    });
  }

  #adopt(generation: Generation): void {
    const known = this.#generation;
    if (known !== undefined && !outranks(generation, known)) return;
    const wasHeld = this.heldAt > 0;
    this.#generation = generation;
    this.#genesis = generation.genesis;
    this.#options.disk?.note({ generation });
    for (const link of this.#options.links.upLinks()) this.linkUp(link.identity.id);
    if (wasHeld !== this.heldAt > 0) this.#options.holdChanged(!wasHeld);
  }

  get #origin(): Origin {
    const genesis = this.#genesis;
    if (this.#generation !== undefined || genesis === undefined)
      return this.#generation ?? { genesis };
    const replicas = [...this.#options.partitions.held()].map(([, replica]) => replica);
    // A node that has restarted does not know who created its cluster, unless it has all of it.
    const isAlone = replicas.length > 0 && this.#options.isAlone();
    const isBlank = isAlone && replicas.every(({ entityCount }) => entityCount === 0);
    return { genesis, isFounder: this.#hasCreated || isAlone, isBlank };
  }
}

function outranks(next: Generation, known: Generation): boolean {
  if (next.genesis !== known.genesis) return false;
  if (next.restoredAt !== known.restoredAt) return next.restoredAt > known.restoredAt;
  return next.heldAt < known.heldAt;
}

/** When a cluster's history began. The id breaks ties, and the texts sort like the times. */
function beganAt({ genesis, restoredAt }: Origin): string {
  return restoredAt === undefined ? (genesis ?? "") : `${timeInId(restoredAt)}-${genesis}`;
}

/** Reads a node's origin from the feature strings of its handshake. */
export function originIn(features: readonly string[]): Origin {
  const valueOf = (prefix: string): string | undefined =>
    features.find((feature) => feature.startsWith(prefix))?.slice(prefix.length);
  const restored = valueOf("restored=");
  return {
    genesis: valueOf("genesis="),
    restoredAt: restored === undefined ? undefined : Number(restored),
    heldAt: Number(valueOf("held=") ?? 0),
    isFounder: features.includes("founder"),
    isBlank: features.includes("blank"),
  };
}
