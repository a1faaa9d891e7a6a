/**
 * Where calls go, as far as this node knows: the placement says who should own a partition, the
 * primaries say who leads it now. Both are only hints: a wrong one costs a forward. Clients get the
 * whole table first, and then only changes.
 */
import { isLive, type Member } from "../../membership/member.ts";
import type { BootId, NodeId, PartitionId } from "../../model/ids.ts";
import type { Placement } from "../../ring/placement.ts";
import type { CatalogueEntry, TableMessage } from "../../wire/messages.ts";

export interface RouteMember {
  readonly id: NodeId;
  readonly address: string;
  readonly boot: number;
}

interface Lead {
  readonly node: NodeId;
  readonly term: number;
}

/** Terms are ordered by number, then by process. */
function isNewer(news: Lead, known: Lead | undefined): boolean {
  if (known?.term !== news.term) return known === undefined || news.term > known.term;
  return `${news.node}#` > `${known.node}#`;
}

function liveBoot(member: Member | undefined): BootId | undefined {
  return member !== undefined && isLive(member) ? member.boot : undefined;
}

const noOwners: readonly NodeId[] = Object.freeze([]);

export class Routes {
  readonly partitionCount: number;
  readonly #leads: (Lead | undefined)[];
  #catalogue: readonly CatalogueEntry[];
  readonly #members: () => readonly RouteMember[];
  /** Partitions whose owners changed since the last delta; everything when `#all`. */
  readonly #changed = new Set<PartitionId>();
  #all = false;
  #placement: Placement | undefined;
  #version = 0;
  #ledCount = 0;
  /** The whole table, cached until it changes. */
  #whole: TableMessage | undefined;

  constructor(options: {
    readonly partitionCount: number;
    readonly catalogue: readonly CatalogueEntry[];
    /** Everybody that a client may have to dial. */
    members(): readonly RouteMember[];
  }) {
    this.partitionCount = options.partitionCount;
    this.#leads = new Array<Lead | undefined>(options.partitionCount).fill(undefined);
    this.#catalogue = options.catalogue;
    this.#members = () => options.members();
  }

  get placement(): Placement | undefined {
    return this.#placement;
  }

  /** Identity of the placement; 0 before the first. */
  get tableId(): number {
    return this.#placement?.tableId ?? 0;
  }

  setPlacement(placement: Placement): void {
    this.#placement = placement;
    this.#everythingChanged();
  }

  /**
   * A member changed. Returns whether clients need a new table: only if it joined, left or was
   * restarted, not for a mere suspicion.
   */
  memberChanged(member: Member, previous: Member | undefined): boolean {
    if (liveBoot(member) === liveBoot(previous)) return false;
    this.#everythingChanged();
    return true;
  }

  /** Returns whether clients need a new table, because it lists other functions. */
  functionsChanged(catalogue: readonly CatalogueEntry[]): boolean {
    if (JSON.stringify(catalogue) === JSON.stringify(this.#catalogue)) return false;
    this.#catalogue = catalogue;
    this.#everythingChanged();
    return true;
  }

  /** Takes news of a primary if it is newer than what is known. */
  learn(partition: PartitionId, node: NodeId, term: number): void {
    if (partition >= this.partitionCount || !isNewer({ node, term }, this.#leads[partition]))
      return;
    if (this.#leads[partition] === undefined) this.#ledCount += 1;
    this.#leads[partition] = { node, term };
    this.#changed.add(partition);
    this.#whole = undefined;
  }

  /**
   * A new boot of the node is linked; it will announce next all that it leads. What an earlier one led
   * is forgotten: where a majority was lost, the present primary may have a lower term.
   */
  started(node: NodeId): void {
    for (const [partition, lead] of this.#leads.entries()) {
      if (lead?.node !== node) continue;
      this.#leads[partition] = undefined;
      this.#ledCount -= 1;
      this.#changed.add(partition);
      this.#whole = undefined;
    }
  }

  /** How many partitions have a primary, as far as this node knows. */
  get ledCount(): number {
    return this.#ledCount;
  }

  /** The primary as far as this node knows, or "". */
  primaryOf(partition: PartitionId): NodeId {
    return this.#leads[partition]?.node ?? "";
  }

  /** In table order. */
  ownersOf(partition: PartitionId): readonly NodeId[] {
    return this.#placement?.ownersOf(partition) ?? noOwners;
  }

  /** The whole table, for a new client: the same object until something changes. */
  full(): TableMessage {
    this.#whole ??= this.#message(true, this.#allPartitions());
    return this.#whole;
  }

  /**
   * What changed since the last call, for clients that have the table; undefined if nothing did.
   */
  takeDelta(): TableMessage | undefined {
    const full = this.#all;
    const changed = full ? this.#allPartitions() : [...this.#changed];
    this.#all = false;
    this.#changed.clear();
    if (changed.length === 0) return undefined;
    this.#version += 1;
    this.#whole = undefined;
    return this.#message(full, changed);
  }

  #everythingChanged(): void {
    this.#all = true;
    this.#whole = undefined;
  }

  #allPartitions(): number[] {
    return Array.from({ length: this.partitionCount }, (_, partition) => partition);
  }

  #message(full: boolean, partitions: readonly PartitionId[]): TableMessage {
    const members = this.#members();
    const indexes = new Map(members.map((member, index) => [member.id, index]));
    const owners = partitions.map((partition) => {
      const known: number[] = [];
      const add = (node: NodeId): void => {
        const index = indexes.get(node);
        if (index !== undefined && !known.includes(index)) known.push(index);
      };
      add(this.primaryOf(partition));
      for (const owner of this.ownersOf(partition)) add(owner);
      return { partition, members: known };
    });
    return {
      type: "table",
      version: this.#version,
      tableId: this.tableId,
      partitionCount: this.partitionCount,
      members,
      full,
      owners,
      ...(full ? { functions: this.#catalogue } : {}),
    };
  }
}
