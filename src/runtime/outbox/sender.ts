/** What a primary knows of an entity whose outbox it delivers. */
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId, WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { TimedSend } from "../../state/envelope/send.ts";
import type { SendSet } from "../../state/envelope/send-set.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";

export interface Sender {
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** The calls in the entity's committed outbox. */
  readonly pending: SendSet;
  /** The estimated encoded size of those calls. */
  readonly bytes: number;
  /** The digest of the entity's state that `pending` was taken from. */
  readonly digest: number;
  /** The calls that are in notes of the partition instead. */
  readonly logged: { readonly firstNumber: number };
  /** Whether a call has yet to leave the log or the committed outbox. */
  holds(call: OutboxEntry): boolean;
  /** Whether this node has stopped delivering for the entity. */
  isDropped: boolean;
  /** The caller id of the entity's calls that `writer` has numbered. */
  callerOf(writer: WriterId): string;
}

/** A call that has taken effect, or that its target has refused for good. */
export class Answered {
  readonly sender: Sender;
  readonly entry: OutboxEntry;
  readonly target: EntityName;
  readonly error: LatticeError | undefined;

  constructor(
    sender: Sender,
    entry: OutboxEntry,
    target: EntityName,
    error: LatticeError | undefined,
  ) {
    this.sender = sender;
    this.entry = entry;
    this.target = target;
    this.error = error;
  }
}

/** What is kept of an answered call until its target is told. It lets go of the call's input and note. */
export class EndedSend implements TimedSend {
  readonly sender: Sender;
  readonly target: EntityName;
  readonly writer: WriterId;
  readonly number: number;
  readonly hybridTime: HybridTime;

  constructor({ sender, target, entry }: Answered) {
    this.sender = sender;
    this.target = target;
    this.writer = entry.writer;
    this.number = entry.number;
    this.hybridTime = entry.hybridTime;
  }
}
