/**
 * What this process knows of others: who is linked, who is held suspect or dead, who is proven
 * dead. Shared by all partitions: links and membership write it, replicas read it.
 *
 * Two rules of the protocol live here because they are facts about links and not about one
 * partition: when a primary counts as lost (rule 6) and when a process is proven dead (rule 8).
 */
import type { LinkEvidence } from "../../membership/detection/hard-evidence.ts";
import { bootOf, nodeOf, type BootId, type NodeId, type ProcessId } from "../../model/ids.ts";
import type { DiskFate, Peers } from "../../replication/peers.ts";
import type { MemberStatus } from "../../wire/membership-messages.ts";
import type { DiskMessage, DiskState } from "../../wire/messages.ts";

/** A lost link counts as a lost process when its re-dial has been unanswered for so long. */
export const unansweredRedialMs = 250;
/** A suspect whose data channel has been silent for so long, though it was asked, is lost. */
export const silentSuspectMs = 2_000;

/** Of how many processes of a node it is remembered whether they kept a disk. */
const livesRemembered = 16;

/** Ids of processes that are kept taken apart. */
const splitsMax = 4_096;

interface SplitProcess {
  readonly node: NodeId;
  readonly boot: BootId;
}

/** What the membership says of a node. */
interface MemberNews {
  readonly id: NodeId;
  readonly boot: BootId;
  readonly status: MemberStatus;
  readonly leaving: boolean;
}

interface PeerRecord {
  /** Linked now. */
  process: ProcessId | undefined;
  /** The newest boot that was ever linked. */
  newestBoot: BootId;
  /** When the link broke, or when it was first missed. */
  unlinkedAt: number;
  /** The last evidence about the newest boot since its link broke. */
  evidence: LinkEvidence | undefined;
  status: MemberStatus;
  leaving: boolean;
  /** The earlier boots whose disk the linked process has; `undefined` until it has said so. */
  lives: readonly BootId[] | undefined;
  /** What its processes have said of their disk. */
  readonly disks: Map<BootId, DiskState>;
  /** An operator has declared that this boot and all before will not return; 0: none. */
  goneBoot: BootId;
}

export class PeerBook implements Peers {
  readonly #self: ProcessId;
  readonly #selfNode: NodeId;
  readonly #records = new Map<NodeId, PeerRecord>();
  readonly #splits = new Map<ProcessId, SplitProcess>();
  readonly #now: () => number;
  readonly #dataHeardAt: (node: NodeId) => number | undefined;
  /** Whether this process itself is leaving. */
  selfLeaving = false;
  /** What others are told of the disk of this process. */
  selfDisk: DiskMessage = { type: "disk", state: "none", lives: [] };

  constructor(
    self: ProcessId,
    now: () => number,
    dataHeardAt: (node: NodeId) => number | undefined,
  ) {
    this.#self = self;
    this.#selfNode = nodeOf(self);
    this.#now = now;
    this.#dataHeardAt = dataHeardAt;
  }

  /** @returns whether this boot of the node is linked for the first time */
  linkUp(process: ProcessId): boolean {
    const record = this.#record(nodeOf(process));
    const isNew = bootOf(process) > record.newestBoot;
    if (record.process !== process) record.lives = undefined;
    record.process = process;
    record.newestBoot = Math.max(record.newestBoot, bootOf(process));
    record.evidence = undefined;
    return isNew;
  }

  linkDown(process: ProcessId): void {
    const record = this.#record(nodeOf(process));
    if (record.process !== process) return;
    record.process = undefined;
    record.unlinkedAt = this.#now();
  }

  /** False if it is not new. */
  note(node: NodeId, boot: BootId, evidence: LinkEvidence): boolean {
    const record = this.#record(node);
    if (record.process !== undefined || boot < record.newestBoot) return false;
    if (record.evidence === evidence) return false;
    record.evidence = evidence;
    return true;
  }

  memberChanged({ id, boot, status, leaving }: MemberNews): void {
    if (id === this.#selfNode) return;
    const record = this.#record(id);
    record.status = status;
    record.leaving = leaving;
    if (status === "gone") record.goneBoot = Math.max(record.goneBoot, boot);
  }

  /** Nodes that something is known of. */
  get count(): number {
    return this.#records.size;
  }

  /** Forgets all others, but for those that are linked. */
  keep(isKnown: (node: NodeId) => boolean): void {
    for (const [node, { process }] of this.#records) {
      if (process === undefined && !isKnown(node)) this.#records.delete(node);
    }
  }

  reachable(process: ProcessId): boolean {
    if (process === this.#self) return true;
    const record = this.#records.get(this.#split(process).node);
    return record?.process === process && record.status !== "suspect" && record.status !== "dead";
  }

  linked(process: ProcessId): boolean {
    return (
      process === this.#self || this.#records.get(this.#split(process).node)?.process === process
    );
  }

  lost(process: ProcessId): boolean {
    if (process === this.#self) return false;
    const { node, boot } = this.#split(process);
    if (node === this.#selfNode) return true;
    const record = this.#record(node);
    // A leaving process is not lost while it is reachable: it hands over what it leads, and until
    // then would refuse every candidate.
    if (hasEnded(record.status)) return true;
    if (record.process === process) return this.#hasFallenSilent(node, record);
    const hasLaterLife = record.process !== undefined || boot < record.newestBoot;
    return hasLaterLife || this.#isGone(record);
  }

  #hasFallenSilent(node: NodeId, { status }: PeerRecord): boolean {
    if (status !== "suspect") return false;
    return this.#now() - (this.#dataHeardAt(node) ?? 0) >= silentSuspectMs;
  }

  /** Not linked, and the re-dial was refused or has been unanswered for too long. */
  #isGone({ evidence, unlinkedAt }: PeerRecord): boolean {
    if (evidence !== undefined && evidence !== "unreachable") return true;
    return this.#now() - unlinkedAt >= unansweredRedialMs;
  }

  provenDead(process: ProcessId): boolean {
    if (process === this.#self) return false;
    const { node, boot } = this.#split(process);
    if (node === this.#selfNode) return boot < this.#split(this.#self).boot;
    const record = this.#records.get(node);
    if (record === undefined) return false;
    if (record.goneBoot > 0 && boot <= record.goneBoot) return true;
    const present = record.process;
    // Not before it has said whose disk it has.
    if (present === undefined || record.lives === undefined) return false;
    return present !== process && this.#split(present).boot > boot;
  }

  presentOf(node: NodeId): ProcessId | undefined {
    if (node === this.#selfNode) return this.#self;
    return this.#records.get(node)?.process;
  }

  /** Of nodes that have not been heard yet, this one assumes what it does itself. */
  keepsDisk(process: ProcessId): boolean {
    const state = this.#diskStateOf(process);
    return state === undefined ? this.selfDisk.state !== "none" : state !== "none";
  }

  writesDisk(process: ProcessId): boolean {
    return this.#diskStateOf(process) === "works";
  }

  #diskStateOf(process: ProcessId): DiskState | undefined {
    if (process === this.#self) return this.selfDisk.state;
    return this.#records.get(this.#split(process).node)?.disks.get(this.#split(process).boot);
  }

  diskOf(dead: ProcessId): DiskFate {
    const { node, boot } = this.#split(dead);
    const isOwn = node === this.#selfNode;
    const record = this.#records.get(node);
    const by = isOwn ? this.#self : record?.process;
    const lives = isOwn ? this.selfDisk.lives : record?.lives;
    if (by !== undefined && lives?.includes(boot) === true) return { type: "kept", by };
    const isGone = (record?.goneBoot ?? 0) >= boot || !this.keepsDisk(dead);
    return { type: isGone ? "gone" : "lost" };
  }

  /** What a linked process says of its disk. */
  diskTold(process: ProcessId, { state, lives }: DiskMessage): void {
    const record = this.#record(nodeOf(process));
    record.disks.set(bootOf(process), state);
    if (record.disks.size > livesRemembered) record.disks.delete(first(record.disks));
    if (record.process === process) record.lives = lives;
  }

  /** It is linked, and has said whose disk it has; what it says of partitions follows at once. */
  hasSpoken(node: NodeId): boolean {
    const record = this.#records.get(node);
    return record?.process !== undefined && record.lives !== undefined;
  }

  holdsDead(node: NodeId): boolean {
    const status = this.#records.get(node)?.status;
    return status !== undefined && hasEnded(status);
  }

  isLeaving(node: NodeId): boolean {
    if (node === this.#selfNode) return this.selfLeaving;
    const record = this.#records.get(node);
    return record?.leaving === true || record?.status === "left";
  }

  /** While owner sets change, each message of each partition asks about the same few, dozens of times. */
  #split(process: ProcessId): SplitProcess {
    let split = this.#splits.get(process);
    if (split === undefined) {
      if (this.#splits.size === splitsMax) this.#splits.clear();
      split = { node: nodeOf(process), boot: bootOf(process) };
      this.#splits.set(process, split);
    }
    return split;
  }

  #record(node: NodeId): PeerRecord {
    let record = this.#records.get(node);
    if (record === undefined) {
      record = {
        process: undefined,
        newestBoot: 0,
        unlinkedAt: this.#now(),
        evidence: undefined,
        status: "alive",
        leaving: false,
        lives: undefined,
        disks: new Map(),
        goneBoot: 0,
      };
      this.#records.set(node, record);
    }
    return record;
  }
}

function hasEnded(status: MemberStatus): boolean {
  return status === "dead" || status === "left" || status === "gone";
}

function first<K>(map: ReadonlyMap<K, unknown>): K {
  return map.keys().next().value as K;
}
