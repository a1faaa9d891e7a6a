/**
 * Tells every linked node which partitions this process leads, so that they can send calls there in
 * one hop. The first change is announced at the end of the current event-loop iteration. Changes
 * that follow soon after are batched into one message, because a node that takes over gains
 * hundreds of partitions in quick succession.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { PrimariesMessage } from "../../wire/messages.ts";
import type { Routes } from "./routes.ts";

type Entry = PrimariesMessage["entries"][number];

/** The minimum interval between two announcements of the partitions that this node leads. */
const gatherMs = 5;

export interface PrimariesOptions {
  readonly self: NodeId;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Pick<Timers, "after" | "defer">;
  readonly routes: Routes;
  broadcast(message: PrimariesMessage): void;
  /** Called whenever a partition's primary is announced, even if it has not changed. */
  changed(partition: PartitionId): void;
}

export class Primaries {
  readonly #options: PrimariesOptions;
  /** The partitions that this process leads, as it announces them. */
  readonly #led = new Map<PartitionId, Entry>();
  readonly #untold = new Set<PartitionId>();
  #isTellingLater = false;

  constructor(options: PrimariesOptions) {
    this.#options = options;
  }

  lead(partition: PartitionId, term: number): void {
    this.#led.set(partition, { partition, term });
    this.heard(partition, this.#options.self, term);
    this.#untold.add(partition);
    if (this.#isTellingLater) return;
    this.#isTellingLater = true;
    this.#options.timers.defer(() => {
      this.#tell();
    });
  }

  #tell(): void {
    const entries = Array.from(this.#untold, (partition) => this.#led.get(partition)!);
    this.#untold.clear();
    this.#isTellingLater = entries.length > 0;
    if (!this.#isTellingLater) return;
    this.#options.timers.after(gatherMs, () => {
      this.#tell();
    });
    this.#options.broadcast({ type: "primaries", entries });
  }

  /**
   * Stops announcing this process as the partition's primary. Nothing is sent, because the new
   * primary announces itself.
   */
  resign(partition: PartitionId): void {
    this.#untold.delete(partition);
    this.#led.delete(partition);
  }

  /** Records a report that `node` leads the partition in `term`. */
  heard(partition: PartitionId, node: NodeId, term: number): void {
    this.#options.routes.learn(partition, node, term);
    this.#options.changed(partition);
  }

  receive(from: NodeId, message: PrimariesMessage): void {
    for (const { partition, term } of message.entries) this.heard(partition, from, term);
  }

  /**
   * Returns a message for a newly linked node that lists all partitions that this process leads.
   */
  all(): PrimariesMessage {
    return { type: "primaries", entries: [...this.#led.values()] };
  }
}
