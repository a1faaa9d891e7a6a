/**
 * Who owns which partition, as nodes report: only they compute tables. Members have numbered
 * slots, and the owners of all partitions are one flat array of slots with the actual primary
 * first, so that finding a route is one array access.
 *
 * ```
 * owners   p0: [ 2 0 1 – – – – – ]  p1: [ 0 1 2 – – – – – ] …      maxOwnersKept per partition
 * slots    0: node-a  1: node-b  2: node-c
 * ```
 *
 * A caller may receive tables from several nodes. The latest entry for each partition wins: entries
 * are independent, and a wrong one costs a forward, never a wrong answer.
 */
import { LatticeError } from "../model/error.ts";
import type { NodeId, PartitionId } from "../model/ids.ts";
import type { CatalogueEntry, TableMessage } from "../wire/messages.ts";

/**
 * The maximum number of owners stored per partition: the largest `replicas` setting, plus one that
 * is being added.
 */
export const maxOwnersKept = 8;
/** The maximum number of members in a routing table. An index must fit a signed 16-bit integer. */
export const maxTableMembers = 8_192;
/**
 * The maximum number of partitions. It limits the memory that a routing table message can make its
 * receiver allocate.
 */
export const maxPartitionCount = 65_536;

/** A cluster member's entry in the routing table. */
export interface TableMember {
  readonly id: NodeId;
  readonly address: string;
  readonly boot: number;
}

/** What changed in the routing table when a table message was applied. */
export interface TableChange {
  /** Whether any member joined, left, changed its address or restarted. */
  readonly members: boolean;
  /** Whether the primary of any partition has changed. */
  readonly primaries: boolean;
}

export class RoutingTable {
  /** The members that the last full table listed. Later updates by other nodes may have added more. */
  listed: ReadonlySet<NodeId> = new Set();
  #tableId = 0;
  #partitionCount = 0;
  #owners = new Int16Array(0);
  #members: (TableMember | undefined)[] = [];
  readonly #slots = new Map<NodeId, number>();
  #functions = new Map<string, CatalogueEntry>();

  /** Identity of the last placement received; 0 before the first table. */
  get tableId(): number {
    return this.#tableId;
  }

  /**
   * The cluster's number of partitions: 0 before the first table, then a power of two that never
   * changes.
   */
  get partitionCount(): number {
    return this.#partitionCount;
  }

  /** The number of member slots, including free ones. Every slot index is below it. */
  get slotCount(): number {
    return this.#members.length;
  }

  /** The functions that the cluster serves, by name. */
  get functions(): ReadonlyMap<string, CatalogueEntry> {
    return this.#functions;
  }

  /**
   * Returns the member slot (index) of the partition's owner at `rank`, where 0 is the primary; -1
   * if there is none.
   */
  ownerSlot(partition: PartitionId, rank: number): number {
    if (rank >= maxOwnersKept) return -1;
    return this.#owners[partition * maxOwnersKept + rank] ?? -1;
  }

  member(slot: number): TableMember | undefined {
    return this.#members[slot];
  }

  /**
   * Returns a member's slot (its index in this table), or -1 if it is unknown. Slots are stable
   * until `apply` reports changed members.
   */
  slotOf(id: NodeId): number {
    return this.#slots.get(id) ?? -1;
  }

  members(): readonly TableMember[] {
    return this.#members.filter((member) => member !== undefined);
  }

  /**
   * Applies a full or incremental update to the routing table. Throws `incompatible` if the message
   * contradicts the cluster's fixed settings or exceeds limits.
   */
  apply(message: TableMessage): TableChange {
    this.#check(message);
    if (message.partitionCount !== this.#partitionCount) {
      this.#partitionCount = message.partitionCount;
      this.#owners = new Int16Array(message.partitionCount * maxOwnersKept).fill(-1);
    }
    this.#tableId = message.tableId;
    const before = message.full ? this.#primaries() : undefined;
    let membersChanged = message.full && this.#forget(message.members);
    for (const member of message.members)
      membersChanged = this.#learnMember(member) || membersChanged;
    if (message.full) this.#owners.fill(-1);
    let primariesChanged = false;
    for (const { partition, members } of message.owners) {
      const previous = this.ownerSlot(partition, 0);
      this.#setOwners(message, partition, members);
      if (this.ownerSlot(partition, 0) !== previous) primariesChanged = true;
    }
    if (before !== undefined) {
      // Slots may now stand for other members, so changed members count as well.
      primariesChanged =
        membersChanged || before.some((slot, partition) => slot !== this.ownerSlot(partition, 0));
    }
    if (message.functions !== undefined) {
      this.#functions = new Map(message.functions.map((entry) => [entry.name, entry]));
    }
    return { members: membersChanged, primaries: primariesChanged };
  }

  /**
   * Records the primary that a `not_owner` answer named for a partition. Returns false for an
   * unknown member, which the next table will include.
   */
  learnPrimary(partition: PartitionId, id: NodeId): boolean {
    const slot = this.slotOf(id);
    if (slot < 0 || partition >= this.#partitionCount) return false;
    const start = partition * maxOwnersKept;
    let rank = 0;
    while (rank < maxOwnersKept - 1 && this.#owners[start + rank] !== slot) rank++;
    this.#owners.copyWithin(start + 1, start, start + rank);
    this.#owners[start] = slot;
    return true;
  }

  #check(message: TableMessage): void {
    const count = message.partitionCount;
    if (count < 1 || count > maxPartitionCount || (count & (count - 1)) !== 0) {
      throw new LatticeError(
        "incompatible",
        `a routing table came with ${count} partitions; a power of two up to ` +
          `${maxPartitionCount} is possible: run one version of latticework everywhere`,
      );
    }
    if (this.#partitionCount !== 0 && count !== this.#partitionCount) {
      throw new LatticeError(
        "incompatible",
        `a routing table came with ${count} partitions, this cluster has ` +
          `${this.#partitionCount}: the join addresses lead to different clusters`,
      );
    }
    if (message.members.length > maxTableMembers) {
      throw new LatticeError(
        "incompatible",
        `a routing table names ${message.members.length} members, ` +
          `at most ${maxTableMembers} are possible`,
      );
    }
  }

  #primaries(): Int16Array {
    const primaries = new Int16Array(this.#partitionCount);
    for (let p = 0; p < primaries.length; p++) primaries[p] = this.ownerSlot(p, 0);
    return primaries;
  }

  /**
   * Removes the members that are not in `keep`, and frees their slots. Returns whether any were
   * removed.
   */
  #forget(keep: readonly TableMember[]): boolean {
    this.listed = new Set(keep.map((member) => member.id));
    let changed = false;
    for (const [id, slot] of this.#slots) {
      if (this.listed.has(id)) continue;
      this.#slots.delete(id);
      this.#members[slot] = undefined;
      changed = true;
    }
    return changed;
  }

  #learnMember(member: TableMember): boolean {
    const known = this.#slots.get(member.id);
    if (known !== undefined) {
      const old = this.#members[known];
      if (old?.address === member.address && old.boot === member.boot) return false;
      this.#members[known] = {
        id: member.id,
        address: member.address,
        boot: member.boot,
      };
      return true;
    }
    const free = this.#members.indexOf(undefined);
    const slot = free < 0 ? this.#members.length : free;
    // Deltas alone could add members for ever; the next full table removes old ones.
    if (slot >= maxTableMembers) return false;
    this.#members[slot] = {
      id: member.id,
      address: member.address,
      boot: member.boot,
    };
    this.#slots.set(member.id, slot);
    return true;
  }

  #setOwners(message: TableMessage, partition: PartitionId, members: readonly number[]): void {
    if (partition >= this.#partitionCount) return;
    const start = partition * maxOwnersKept;
    this.#owners.fill(-1, start, start + maxOwnersKept);
    let rank = 0;
    for (const index of members) {
      const member = message.members[index];
      const slot = member === undefined ? -1 : this.slotOf(member.id);
      if (slot < 0 || rank === maxOwnersKept) continue;
      this.#owners[start + rank++] = slot;
    }
  }
}
