/**
 * What this process knows about its peers: which are connected, which are suspected or believed to
 * be dead, and which are proven dead. All partitions share this record: links and membership write
 * it, and replicas read it.
 *
 * Three rules of `replication/README.md` are implemented here, because they concern links rather than
 * one partition: when a primary counts as lost (rule 6), when a process is proven dead (rule 8), and
 * when it has ended (rule 37).
 */
import type { LinkEvidence } from "../../membership/detection/hard-evidence.ts";
import { bootOf, nodeOf, type BootId, type NodeId, type ProcessId } from "../../model/ids.ts";
import type { DiskFate, Peers } from "../../replication/peers.ts";
import type { MemberStatus } from "../../wire/membership-messages.ts";
import type { DiskMessage, DiskState } from "../../wire/messages.ts";

/** A process whose link broke counts as lost once the redial has gone unanswered for this long. */
export const unansweredRedialMs = 250;
/**
 * A member that the failure detector suspects counts as lost once its data channel has been silent
 * for this long, despite echo requests.
 */
export const silentSuspectMs = 2_000;

/**
 * A peer's disk state is remembered for this many of its most recent runs. Each restart begins a
 * new run.
 */
const livesRemembered = 16;

/** The size limit of the cache of parsed process ids. */
const splitsMax = 4_096;

interface SplitProcess {
  readonly node: NodeId;
  readonly boot: BootId;
}

/** A node's status as reported by the membership protocol. */
interface MemberNews {
  readonly id: NodeId;
  readonly boot: BootId;
  readonly status: MemberStatus;
  readonly leaving: boolean;
}

interface PeerRecord {
  /** The node's currently linked process, if any. */
  process: ProcessId | undefined;
  /** The highest boot id of the peer that this process has ever been linked to. */
  newestBoot: BootId;
  /**
   * The time at which the link broke or, if there never was one, at which this record was created.
   */
  unlinkedAt: number;
  /**
   * The latest evidence of what happened to the peer's newest process since its link broke, such as
   * a refused dial.
   */
  evidence: LinkEvidence | undefined;
  /** The boot id of the process that the evidence is about. */
  evidenceBoot: BootId;
  status: MemberStatus;
  leaving: boolean;
  /**
   * The boot ids of the peer's earlier processes, whose disk data its current process has
   * inherited; `undefined` until it reports them.
   */
  lives: readonly BootId[] | undefined;
  /** The disk state that each run of the peer node has reported, by boot id. */
  readonly disks: Map<BootId, DiskState>;
  /**
   * The boot id up to which an operator has declared the node's processes permanently gone, or 0 if
   * none.
   */
  goneBoot: BootId;
}

export class PeerStatusTable implements Peers {
  readonly #self: ProcessId;
  readonly #selfNode: NodeId;
  readonly #records = new Map<NodeId, PeerRecord>();
  readonly #splits = new Map<ProcessId, SplitProcess>();
  readonly #now: () => number;
  readonly #dataHeardAt: (node: NodeId) => number | undefined;
  /** Whether this process itself is leaving. */
  selfLeaving = false;
  /** The message that describes this process's disk to its peers. */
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

  /** Records a new link to a peer process. Returns true if it is the first link to that process. */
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

  /**
   * Records evidence of what became of an unlinked process. Returns false if it is outdated or
   * already known.
   */
  note(node: NodeId, boot: BootId, evidence: LinkEvidence): boolean {
    const record = this.#record(node);
    if (record.process !== undefined || boot < record.newestBoot) return false;
    record.evidenceBoot = boot;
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

  /** The number of peer nodes on record. */
  get count(): number {
    return this.#records.size;
  }

  /** Forgets every node that is neither linked nor accepted by `isKnown`. */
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
    if (isOver(record.status)) return true;
    if (record.process === process) return this.#hasFallenSilent(node, record);
    const hasLaterLife = record.process !== undefined || boot < record.newestBoot;
    return hasLaterLife || this.#isGone(record);
  }

  #hasFallenSilent(node: NodeId, { status }: PeerRecord): boolean {
    if (status !== "suspect") return false;
    return this.#now() - (this.#dataHeardAt(node) ?? 0) >= silentSuspectMs;
  }

  /**
   * Whether an unlinked peer is gone: there is evidence that it ended, or the redial has been
   * unanswered for too long.
   */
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
    // A new boot proves nothing until it has reported whose disk it has.
    if (present === undefined || record.lives === undefined) return false;
    return present !== process && this.#split(present).boot > boot;
  }

  hasEnded(process: ProcessId): boolean {
    if (this.provenDead(process)) return true;
    const { node, boot } = this.#split(process);
    const {
      evidence = "unreachable",
      evidenceBoot = 0,
      newestBoot = 0,
    } = this.#records.get(node) ?? {};
    return boot < newestBoot || (evidence !== "unreachable" && boot <= evidenceBoot);
  }

  presentOf(node: NodeId): ProcessId | undefined {
    if (node === this.#selfNode) return this.#self;
    return this.#records.get(node)?.process;
  }

  /**
   * Whether a process has a disk. Until it reports that, it is assumed to be configured like this
   * node.
   */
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

  /** Records what a linked process reports about its disk. */
  diskTold(process: ProcessId, { state, lives }: DiskMessage): void {
    const record = this.#record(nodeOf(process));
    record.disks.set(bootOf(process), state);
    if (record.disks.size > livesRemembered) record.disks.delete(first(record.disks));
    if (record.process === process) record.lives = lives;
  }

  /**
   * Whether a node is connected and has reported its disk state. If so, its messages about
   * partitions have arrived or are about to, since it sends them right after that report.
   */
  hasSpoken(node: NodeId): boolean {
    const record = this.#records.get(node);
    return record?.process !== undefined && record.lives !== undefined;
  }

  holdsDead(node: NodeId): boolean {
    const status = this.#records.get(node)?.status;
    return status !== undefined && isOver(status);
  }

  isLeaving(node: NodeId): boolean {
    if (node === this.#selfNode) return this.selfLeaving;
    const record = this.#records.get(node);
    return record?.leaving === true || record?.status === "left";
  }

  /**
   * Parses a process id into node and boot. The result is cached, because owner changes look up the
   * same few ids very often.
   */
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
        evidenceBoot: 0,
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

function isOver(status: MemberStatus): boolean {
  return status === "dead" || status === "left" || status === "gone";
}

function first<K>(map: ReadonlyMap<K, unknown>): K {
  return map.keys().next().value as K;
}
