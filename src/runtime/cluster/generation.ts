/**
 * Keeps a restored cluster apart from the cluster that its data came from. Clusters that meet
 * normally merge (rule 20 of `replication/README.md`), which would apply their shared history twice.
 *
 * Restoring a backup or an export begins a *generation*: a record of the restore, which every node
 * stores and passes on. From then on the cluster links only with its own nodes, with empty nodes,
 * and with clusters created after the restore. Those are allowed because one of its own nodes
 * creates such a cluster if it restarts without data and without join addresses.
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
import { createdAtOf } from "./bootstrap.ts";

/** The cluster that a node's data comes from. An empty node has no `genesis` (cluster id). */
export interface Origin {
  readonly genesis: string | undefined;
  /**
   * The wall-clock time at which the node's cluster was restored from a backup or an export, if it
   * was.
   */
  readonly restoredAt?: number | undefined;
  readonly heldAt?: number | undefined;
}

export interface GenerationFenceOptions {
  readonly platform: Pick<Platform, "clock" | "logger">;
  readonly disk: Pick<NodeDisk, "owner" | "note"> | undefined;
  readonly links: Pick<Links, "link" | "upLinks">;
  readonly partitions: Pick<Partitions, "held">;
  /** Whether this node knows of no other member, alive or not. */
  isAlone(): boolean;
  /** Called when the cluster begins or stops holding its background work. */
  holdChanged(isHeld: boolean): void;
}

const refusalText =
  "one of these nodes belongs to a cluster that was filled from a bucket, a backup or an export, and " +
  "the other to a cluster from before that; merging them would count the same data twice: stop the " +
  "node that you no longer want, or start it with an empty data folder";

export class GenerationFence {
  readonly #options: GenerationFenceOptions;
  readonly #refusals: RefusalLog;
  #generation: Generation | undefined;
  /**
   * The id of the first cluster that this node met. An empty node counts as part of that cluster,
   * so that it cannot bridge two clusters that must stay apart.
   */
  #joined: string | undefined;

  constructor(options: GenerationFenceOptions) {
    this.#options = options;
    this.#refusals = new RefusalLog(options.platform.clock, options.platform.logger);
    this.#generation = options.disk?.owner?.generation;
  }

  get generation(): Generation | undefined {
    return this.#generation;
  }

  /** The id of this node's cluster, once it has created or met one. */
  get genesis(): string | undefined {
    return this.#generation?.genesis ?? this.#genesis;
  }

  /** The time at which a held copy stands, or 0 if the cluster is not held. */
  get heldAt(): number {
    return this.#generation?.heldAt ?? 0;
  }

  /** The handshake's feature strings that state which cluster this node's data comes from. */
  get features(): string[] {
    const { genesis, restoredAt } = this.#origin;
    if (genesis === undefined) return [];
    if (restoredAt === undefined) return [`genesis=${genesis}`];
    return [`genesis=${genesis}`, `restored=${restoredAt}`, `held=${this.heldAt}`];
  }

  /**
   * Marks the cluster as restored, so that it refuses the nodes of the cluster that the data came
   * from. Call this before restoring. It does nothing if the cluster is already marked.
   * @param genesis the id of the cluster, if this node is only about to create it
   */
  begin(genesis = this.#genesis, heldAt = 0): void {
    if (this.#generation !== undefined || genesis === undefined) return;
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

  /**
   * Logs and returns a refusal if a restore from backup separates the peer's cluster from this one,
   * so that they must not merge. Otherwise returns `undefined`.
   */
  refuse({ id, address }: NodeIdentity, features: readonly string[]): RefusedMessage | undefined {
    if (mayLink(this.#origin, originIn(features))) return undefined;
    const fields = { peer: id, address, message: refusalText };
    this.#refusals.warn("refused a node of another generation", address, fields);
    return refusal("cluster_mismatch", refusalText);
  }

  /**
   * Adopts the cluster id and the time of any restore from a connecting node's handshake, unless
   * this node already has them.
   */
  admitted(features: readonly string[]): void {
    const { genesis, restoredAt, heldAt = 0 } = originIn(features);
    this.#joined ??= genesis;
    if (genesis !== undefined && restoredAt !== undefined)
      this.#adopt({ genesis, restoredAt, heldAt });
  }

  /**
   * If the cluster was restored from a backup or an export, tells a newly connected node so. The
   * restore may have begun since the handshake.
   */
  linkUp(node: NodeId): void {
    if (this.#generation === undefined) return;
    this.#options.links
      .link(node)
      ?.send("data", { type: "generation", ...this.#generation, heldAt: this.heldAt });
  }

  /**
   * Adopts a connected node's report that the cluster was restored. The report applies to this node
   * too, because connected nodes count as one cluster even while their data is still being merged.
   */
  heard({ genesis, restoredAt, heldAt }: Generation): void {
    this.#adopt({ genesis, restoredAt, heldAt });
  }

  #adopt(generation: Generation): void {
    const known = this.#generation;
    if (known !== undefined && !outranks(generation, known)) return;
    const wasHeld = this.heldAt > 0;
    this.#generation = generation;
    this.#options.disk?.note({ generation });
    for (const link of this.#options.links.upLinks()) this.linkUp(link.identity.id);
    if (wasHeld !== this.heldAt > 0) this.#options.holdChanged(!wasHeld);
  }

  get #origin(): Origin {
    return this.#generation ?? { genesis: this.#bringsNothing ? this.#joined : this.#genesis };
  }

  get #genesis(): string | undefined {
    for (const [, { standing }] of this.#options.partitions.held()) {
      if (standing.genesis !== "") return standing.genesis;
    }
    return this.#joined;
  }

  /**
   * Whether this node knows no other member and has no data. This can be true even if it has
   * created a cluster, as it may when it starts before the other nodes.
   */
  get #bringsNothing(): boolean {
    if (!this.#options.isAlone()) return false;
    for (const [, replica] of this.#options.partitions.held()) {
      if (replica.entityCount > 0) return false;
    }
    return true;
  }
}

function outranks(next: Generation, known: Generation): boolean {
  if (next.genesis !== known.genesis) return false;
  if (next.restoredAt !== known.restoredAt) return next.restoredAt > known.restoredAt;
  return next.heldAt < known.heldAt;
}

function mayLink(a: Origin, b: Origin): boolean {
  if (a.genesis === undefined || b.genesis === undefined || a.genesis === b.genesis) return true;
  if (a.restoredAt !== undefined) {
    return b.restoredAt === undefined && createdAtOf(b.genesis) > a.restoredAt;
  }
  return b.restoredAt === undefined || mayLink(b, a);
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
  };
}
