/** What a primary knows of an entity whose outbox it delivers. */
import type { EntityName, PartitionId, WriterId } from "../../model/ids.ts";
import type { SendSet } from "../../state/envelope/send-set.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { LoggedSends } from "./logged-sends.ts";

export interface Sender {
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** The calls in the entity's committed outbox. */
  readonly pending: SendSet;
  /** The estimated encoded size of those calls. */
  readonly bytes: number;
  /** The digest of the entity's state that `pending` was taken from. */
  readonly digest: number;
  /** The entity's calls that are in the partition's log instead. */
  readonly logged: LoggedSends;
  /** Whether a call has yet to leave the log or the committed outbox. */
  holds(call: OutboxEntry): boolean;
  /** Whether this node has stopped delivering for the entity. */
  isDropped: boolean;
  /** The caller id of the entity's calls that `writer` has numbered. */
  callerOf(writer: WriterId): string;
}
