/**
 * This node's routing table. It combines the placement (who should own a partition) with the
 * announced primaries (who leads it now). For a call, a wrong entry costs an extra hop, but a search
 * asks nobody else. Clients get the whole table first, and then only changes.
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

function liveBoot(member: Member | undefined): BootId | undefined {
  return member !== undefined && isLive(member) ? member.boot : undefined;
}

const noOwners: readonly NodeId[] = Object.freeze([]);

export class Routes {
  readonly partitionCount: number;
  readonly #leads: (Lead | undefined)[];
  #catalogue: readonly CatalogueEntry[];
  #functions: ReadonlyMap<string, CatalogueEntry> | undefined;
  readonly #members: () => readonly RouteMember[];
  /** The partitions whose routes have changed since the last update was sent to clients. */
  readonly #changed = new Set<PartitionId>();
  #all = false;
  #placement: Placement | undefined;
  #version = 0;
  #ledCount = 0;
  #epoch = 0;
  /** The full routing table, cached until it changes. */
  #whole: TableMessage | undefined;

  constructor(options: {
    readonly partitionCount: number;
    readonly catalogue: readonly CatalogueEntry[];
    /** Returns the live members, which a client may have to dial. */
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

  /** The id of the current placement, or 0 if there is none yet. */
  get tableId(): number {
    return this.#placement?.tableId ?? 0;
  }

  setPlacement(placement: Placement): void {
    this.#placement = placement;
    this.#everythingChanged();
  }

  /**
   * Handles a membership change. Returns whether clients need a new routing table: only if the
   * member joined, left or restarted, not if it is merely suspected.
   */
  memberChanged(member: Member, previous: Member | undefined): boolean {
    if (liveBoot(member) === liveBoot(previous)) return false;
    this.#everythingChanged();
    return true;
  }

  /** The functions that clients are told of, by name. */
  get functions(): ReadonlyMap<string, CatalogueEntry> {
    return (this.#functions ??= new Map(this.#catalogue.map((entry) => [entry.name, entry])));
  }

  /**
   * Replaces the list of functions. Returns whether it changed, so that clients need a new table.
   */
  functionsChanged(catalogue: readonly CatalogueEntry[]): boolean {
    if (JSON.stringify(catalogue) === JSON.stringify(this.#catalogue)) return false;
    this.#catalogue = catalogue;
    this.#functions = undefined;
    this.#everythingChanged();
    return true;
  }

  /** Records a partition's primary, unless an equal or newer term is already known. */
  learn(partition: PartitionId, node: NodeId, term: number): void {
    const lead = { node, term };
    if (partition >= this.partitionCount || !this.#supersedes(lead, this.#leads[partition])) return;
    if (this.#leads[partition] === undefined) this.#ledCount += 1;
    this.#leads[partition] = lead;
    this.#epoch += 1;
    this.#changed.add(partition);
    this.#whole = undefined;
  }

  /** Whether a reported primary supersedes the known one. Terms are ordered by number, then by process. */
  #supersedes(news: Lead, known: Lead | undefined): boolean {
    if (known === undefined) return true;
    if (known.term !== news.term) return news.term > known.term;
    return `${news.node}#` > `${known.node}#`;
  }

  /**
   * Forgets which partitions a node led before it restarted; its new process announces its own.
   * After the loss of a majority, a new primary may have a lower term than the old one, so a stale
   * entry would cause its announcement to be ignored.
   */
  started(node: NodeId): void {
    for (const [partition, lead] of this.#leads.entries()) {
      if (lead?.node !== node) continue;
      this.#leads[partition] = undefined;
      this.#ledCount -= 1;
      this.#epoch += 1;
      this.#changed.add(partition);
      this.#whole = undefined;
    }
  }

  /** How many partitions have a primary, as far as this node knows. */
  get ledCount(): number {
    return this.#ledCount;
  }

  /** A number that rises whenever a result of `primaryOf` may have changed. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The primary as far as this node knows, or "". */
  primaryOf(partition: PartitionId): NodeId {
    return this.#leads[partition]?.node ?? "";
  }

  /** Returns the partition's owners according to the placement, the preferred primary first. */
  ownersOf(partition: PartitionId): readonly NodeId[] {
    return this.#placement?.ownersOf(partition) ?? noOwners;
  }

  /** Returns the full routing table for a new client. It is cached until something changes. */
  full(): TableMessage {
    this.#whole ??= this.#message(true, this.#allPartitions());
    return this.#whole;
  }

  /** Returns the routing table's changes since the last call, or `undefined` if there are none. */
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
