/**
 * Tracks when version 0.7.0 or an earlier one last ran in this cluster (`Upgrade.endedAt`).
 *
 * A member is _old_ if its last link to this node had that version's protocol. Each node tells the
 * others whether it knows an old member, because a node that joins while that member is down cannot
 * see it. When a node no longer knows or hears of one, it takes the time, and the latest time wins.
 */
import { recordLifeMs } from "../../membership/member-table.ts";
import { isFinal, isLive } from "../../membership/member.ts";
import type { BootId, NodeId } from "../../model/ids.ts";
import type { Clock } from "../../platform/platform.ts";
import type { NodeRequests } from "../calls/node-requests.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import type { DiskIdentity, StoredUpgrade } from "../disk/read-disk.ts";
import type { Greeting } from "../links/handshake.ts";
import type { Links } from "../links/links.ts";
import { answering, type Operations, type RequestName } from "../operations.ts";
import type { Upgrade } from "../turns/turn-services.ts";
import type { ClusterDriver } from "./cluster-driver.ts";

/** The first protocol version that 0.7.0 does not speak. */
const newProtocol = 15;
const timePrefix = "upgraded=";
const knowsOldFeature = "upgrading";
const request: RequestName<readonly [NodeId, at: number, knowsOld: boolean], null> = "(upgraded)";
const timeoutMs = 10_000;

export interface UpgradeTimeOptions {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly clock: Pick<Clock, "now">;
  readonly clusterNow: () => number;
  readonly cluster: Pick<ClusterDriver, "members" | "unheard">;
  readonly links: Pick<Links, "link" | "upLinks">;
  readonly requests: Pick<NodeRequests, "ask">;
  readonly operations: Operations;
  readonly disk: Pick<NodeDisk, "owner" | "note"> | undefined;
}

export class UpgradeTime implements Upgrade {
  endedAt = -Infinity;
  readonly #options: UpgradeTimeOptions;
  readonly #startedAt: number;
  readonly #old: Set<NodeId>;
  /** The nodes that have last said that they know an old member. */
  readonly #witnesses = new Set<NodeId>();
  /** The latest end that is known, in whole milliseconds. It is kept while `endedAt` is `Infinity`. */
  #latestAt = -Infinity;
  /** The features as they were when all linked nodes were last told of them. */
  #told: string;

  constructor(options: UpgradeTimeOptions) {
    this.#options = options;
    this.#startedAt = options.clock.now();
    const owner = options.disk?.owner;
    const stored = owner && storedIn(owner);
    if (owner !== undefined) this.#raise(stored?.at);
    this.#old = new Set(stored?.old);
    this.endedAt = stored?.old === undefined ? this.#latestAt : Infinity;
    this.#told = this.features.join();
    options.operations.addAll(
      answering(request, ({ input }) => {
        this.#heard(...input);
        return null;
      }),
    );
  }

  /** The handshake's feature strings. A cluster that has never known an old member has none. */
  get features(): string[] {
    return [
      ...(this.#at > 0 ? [`${timePrefix}${this.#at}`] : []),
      ...(this.#old.size > 0 ? [knowsOldFeature] : []),
    ];
  }

  /** What the data folder keeps. */
  get stored(): StoredUpgrade {
    const old = this.endedAt === Infinity && { old: [...this.#old] };
    return { boot: this.#options.boot, at: this.#at, ...old };
  }

  /**
   * What a bucket or a backup keeps: `endedAt`, with 0 for `-Infinity`. While a member may be old it
   * is `undefined`, as in those that such a member writes.
   */
  get saved(): number | undefined {
    return this.endedAt === Infinity ? undefined : this.#at;
  }

  /** Takes over what a bucket or a backup has `saved`. Call this before loading its keys. */
  inherit(saved: number | undefined): void {
    this.#change(() => this.#raise(saved));
    this.#tellAll();
  }

  /** Learns from a node's handshake, and so before any of its data arrives. */
  admitted({ node, protocol, features }: Greeting): void {
    if (protocol < newProtocol) return this.#metOld(node.id);
    const stated = features.find((feature) => feature.startsWith(timePrefix));
    const at = Number(stated?.slice(timePrefix.length));
    this.#heard(node.id, at, features.includes(knowsOldFeature));
  }

  /** Repeats the handshake's exchange, since either end may have changed its mind meanwhile. */
  linkUp(node: NodeId): void {
    if (!this.#isNew(node)) this.#metOld(node);
    else if (this.features.length > 0) this.#tell(node);
  }

  /** Forgets the nodes that no longer count, and passes on what others have said. Call it every second. */
  look(): void {
    if (this.endedAt === Infinity) {
      this.#change(() => {
        for (const node of this.#old) if (!this.#mayBeMember(node)) this.#old.delete(node);
        for (const node of this.#witnesses) if (!this.#mayRun(node)) this.#witnesses.delete(node);
      });
    }
    this.#tellAll();
  }

  /** The latest end as it is sent and stored, where 0 means none. */
  get #at(): number {
    return Math.max(0, this.#latestAt);
  }

  #metOld(node: NodeId): void {
    this.#change(() => this.#old.add(node));
  }

  #heard(node: NodeId, at: number, knowsOld: boolean): void {
    this.#change(() => {
      this.#raise(at);
      this.#old.delete(node);
      if (knowsOld) this.#witnesses.add(node);
      else this.#witnesses.delete(node);
    });
  }

  #raise(at = Math.ceil(this.#options.clusterNow())): void {
    if (Number.isSafeInteger(at) && at > this.#at) this.#latestAt = at;
  }

  /**
   * Makes a change and stores its result. What this node has found out itself is told at once. A time
   * that it has only heard waits for `look`, so that not every node repeats every other's.
   */
  #change(change: () => void): void {
    const before = JSON.stringify(this.stored);
    const knewOld = this.#old.size > 0;
    change();
    const knowsOld = this.#old.size > 0;
    const isUnderWay = knowsOld || this.#witnesses.size > 0;
    const hasEnded = this.endedAt === Infinity && !isUnderWay;
    if (hasEnded || (knewOld && !knowsOld)) this.#raise();
    this.endedAt = isUnderWay ? Infinity : this.#latestAt;
    const upgrade = this.stored;
    if (JSON.stringify(upgrade) !== before) this.#options.disk?.note({ upgrade });
    if (hasEnded || knewOld !== knowsOld) this.#tellAll();
  }

  /** A dead member may only be cut off, so it counts for as long as the member table would keep it. */
  #mayBeMember(node: NodeId): boolean {
    const { cluster, clock } = this.#options;
    const member = cluster.members.get(node);
    if (member !== undefined) return !isFinal(member.status) || this.#mayRun(node);
    return cluster.unheard.has(node) && clock.now() < this.#startedAt + recordLifeMs;
  }

  #mayRun(node: NodeId): boolean {
    const { cluster, links } = this.#options;
    const member = cluster.members.get(node);
    return links.link(node) !== undefined || (member !== undefined && isLive(member));
  }

  #isNew(node: NodeId): boolean {
    return (this.#options.links.link(node)?.data?.protocol ?? 0) >= newProtocol;
  }

  #tellAll(): void {
    const features = this.features.join();
    if (features === this.#told) return;
    this.#told = features;
    for (const { identity } of this.#options.links.upLinks()) {
      if (this.#isNew(identity.id)) this.#tell(identity.id);
    }
  }

  /** A request is lost only with its link, and the next link repeats it. */
  #tell(node: NodeId): void {
    const { self, requests } = this.#options;
    const input = [self, this.#at, this.#old.size > 0] as const;
    requests.ask(node, request, input, { timeoutMs }).catch(() => undefined);
  }
}

/**
 * Returns what a data folder says, unless an earlier version has used the folder last. Such a version
 * keeps the field, but adds its own boot id. A damaged log has no boot ids.
 */
function storedIn({ upgrade, lives }: DiskIdentity): StoredUpgrade | undefined {
  return lives.length === 0 || lives.at(-1) === upgrade?.boot ? upgrade : undefined;
}
