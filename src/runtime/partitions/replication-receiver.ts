/**
 * Handles the messages from replicas of other processes. Nearly all belong to steady-state
 * replication (`replication/steady.ts`): either a batch of deltas, which is acknowledged with one
 * receipt (`receipts.ts`), or the receipt for a batch that this process sent. Other messages go to
 * their replicas one by one.
 */
import type { Chunked } from "../../model/chunked.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName, PartitionId, ProcessId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import { Arrivals } from "../../replication/keys/arrivals.ts";
import type { ReplicationEffect } from "../../replication/effect.ts";
import type { Replica } from "../../replication/replica.ts";
import { limits } from "../../replication/timing.ts";
import { Entity } from "../../state/entity.ts";
import type {
  Commit,
  Delta,
  PartitionMessage,
  Receipt,
  ReplicationMessage,
} from "../../wire/replication-messages.ts";
import { deltaBytesOf } from "../../wire/transaction.ts";
import { wakeCost } from "./memory-backpressure.ts";
import { ImageAssembly } from "./image-pieces.ts";
import { arePieces, type OpenBatches, type OwedReceipts } from "./receipts.ts";

type Entries = ReplicationMessage["entries"];

export interface ReplicationReceiverOptions {
  readonly replicas: readonly (Replica<Entity> | undefined)[];
  /** @default limits.sliceKeys */
  readonly sliceKeys?: number | undefined;
  readonly batches: Pick<OpenBatches, "close">;
  readonly receipts: Pick<OwedReceipts, "send" | "defer" | "release">;
  /** This node's disk. Without one that works, no `synced` would take a deferred receipt along. */
  readonly disk?: { readonly isWritable: boolean } | undefined;
  /**
   * Delivers a message to the partition's replica, which may not exist yet, and performs the
   * resulting effects.
   */
  deliver(from: ProcessId, partition: PartitionId, message: PartitionMessage, now: number): void;
  perform(partition: PartitionId, effects: readonly ReplicationEffect[]): void;
  /** Counts the work of applying a commit (`memory-backpressure.ts`). */
  charge?(bytes: number): void;
  /** Called when this node, as a follower, has accepted a delta for the partition. */
  followed(partition: PartitionId, isApplied: boolean): void;
  /** Called when a piece of a long message has arrived, and more are to come. */
  receivedPiece?(partition: PartitionId): void;
  /** Called when a process has confirmed a batch of pieces. */
  confirmedPieces?(by: ProcessId): void;
  failed(partition: PartitionId, error: unknown): void;
  /** Called with the latest timestamp of a process that has sent commits. */
  stamped(from: ProcessId, time: HybridTime): void;
}

export class ReplicationReceiver {
  readonly #options: ReplicationReceiverOptions;
  readonly #images: ImageAssembly;

  constructor(options: ReplicationReceiverOptions) {
    this.#options = options;
    const { sliceKeys = limits.sliceKeys } = options;
    this.#images = new ImageAssembly(summarize, { sliceKeys, create: () => new Arrivals(Entity) });
  }

  receive(from: ProcessId, message: ReplicationMessage, now: number): void {
    const { entries, batch, stamp = 0, receipts = [] } = message;
    for (const receipt of receipts) this.#takeReceipt(from, receipt, now);
    const except = this.#takeEntries(from, message, now);
    if (batch !== undefined) this.#acknowledge(from, entries, { batch, except });
    else if (entries.length > 0) this.#options.receipts.release(from);
    if (stamp > 0) this.#options.stamped(from, stamp);
  }

  /** Returns the indexes of the deltas that a receipt does not acknowledge. */
  #takeEntries(from: ProcessId, { entries, batch }: ReplicationMessage, now: number): number[] {
    const except: number[] = [];
    let keptBytes = 0;
    for (let index = 0; index < entries.length; index++) {
      const entry = entries[index]!;
      const { partition, message: delta } = entry;
      if (delta.type === "delta") {
        if (delta.commit === undefined) keptBytes += delta.record?.length ?? 0;
        else this.#charge(partition, delta.commit);
        if (batch !== undefined && this.#follow(from, partition, delta)) continue;
        except.push(index);
      }
      if (partition < this.#options.replicas.length) this.#take(from, entry, now);
    }
    if (keptBytes > 0) this.#options.charge?.(keptBytes);
    return except;
  }

  /** Discards the partly received partition snapshots from a process whose link has broken. */
  drop(process: ProcessId): void {
    this.#images.drop(process);
  }

  #acknowledge(from: ProcessId, entries: Entries, receipt: Receipt): void {
    const { receipts, disk } = this.#options;
    if (disk?.isWritable === true && entries.every(defersAck)) receipts.defer(from, receipt);
    else receipts.send(from, receipt);
  }

  #take(from: ProcessId, entry: Entries[number], now: number): void {
    const whole = this.#images.take(from, entry);
    if (whole === undefined) this.#options.receivedPiece?.(entry.partition);
    else this.#options.deliver(from, entry.partition, whole, now);
  }

  #charge(partition: PartitionId, commit: Commit): void {
    const replica = this.#options.replicas[partition];
    if (replica === undefined) return;
    if (commit.parts === undefined) {
      this.#options.charge?.(deltaBytesOf(commit) + wakeCost(replica, commit.entity));
    } else for (const part of commit.parts) this.#charge(partition, part);
  }

  #follow(from: ProcessId, partition: PartitionId, delta: Delta): boolean {
    try {
      if (this.#options.replicas[partition]?.follow(from, delta) !== true) return false;
    } catch {
      // Nothing has changed yet. The delta fails again on the ordinary path, which reports the
      // error.
      return false;
    }
    this.#options.followed(partition, delta.after !== undefined);
    return true;
  }

  #takeReceipt(from: ProcessId, { batch, except }: Receipt, now: number): void {
    const { replicas, batches } = this.#options;
    const entries = batches.close(from, batch);
    if (arePieces(entries)) return this.#options.confirmedPieces?.(from);
    let skipped = 0;
    for (let index = 0; index < entries.length; index++) {
      const { partition, message } = entries[index]!;
      if (skipped < except.length && except[skipped] === index) skipped += 1;
      else if (message.type === "delta") {
        try {
          const effects = replicas[partition]!.acknowledged(from, message, now);
          if (effects !== undefined) this.#options.perform(partition, effects);
        } catch (error) {
          this.#options.failed(partition, error);
        }
      }
    }
  }
}

function defersAck({ message }: Entries[number]): boolean {
  return message.type === "delta" && message.defersAck;
}

function summarize(name: EntityName, image: Chunked): EntitySummary | undefined {
  try {
    const entity = Entity.decode(name, image);
    return entity.mayBePacked ? entity.summary() : undefined;
  } catch {
    // Without a summary, the replica decodes the entity again, and reports the error.
    return undefined;
  }
}
