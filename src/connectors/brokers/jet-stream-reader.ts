/**
 * Reads a stream through a temporary consumer that acknowledges nothing. The consumer only saves
 * work: it is recreated whenever it is not exactly where the stored position is.
 */
import type {
  Consumer,
  ConsumerInfo,
  JetStreamManager,
  JsMsg,
  StreamInfo,
} from "@nats-io/jetstream";
import { invalid } from "../../definition/checks/options.ts";
import type { Batch, BatchEntry, Loss, ReadRequest } from "../adapter.ts";
import type { JetStreamMessage } from "./jet-stream-message.ts";
import {
  hasGaps,
  identityOf,
  isSameStream,
  lossAtEnds,
  lossInside,
  positionAt,
  positionFrom,
  textOf,
  type Position,
} from "./jet-stream-position.ts";

interface ReaderOptions {
  readonly stream: string;
  readonly allowGaps: boolean;
  readonly messageBytesMax: number;
}

interface Cursor extends Position {
  readonly consumer: Consumer;
  readonly deliveredCount: number;
  readonly pendingCount: number;
  /** The stream's last sequence number, as read before the latest request to the consumer. */
  readonly lastSequence: number;
}

/** How long a fetch waits for messages. This is the minimum that the NATS client accepts. */
const expiresMs = 1_000;
const unusedNanoseconds = 30e9;
/**
 * The size limit of one fetch: half of what a server buffers, by default, before it cuts off a
 * client as a slow consumer.
 */
const fetchBytesMax = 32 * 1024 * 1024;
/** The batch size in bytes at which the reader stops fetching more messages. */
const batchBytes = 4 * 1024 * 1024;

export class JetStreamReader {
  readonly #manager: JetStreamManager;
  readonly #stream: string;
  readonly #allowGaps: boolean;
  /**
   * The most messages to request in one fetch, chosen so that even messages of the maximum size
   * stay roughly within the byte limit. The NATS client can limit a fetch by count or by bytes, but
   * not by both.
   */
  readonly #fetchCountMax: number;
  #cursor: Cursor | undefined;

  constructor(manager: JetStreamManager, { stream, allowGaps, messageBytesMax }: ReaderOptions) {
    this.#manager = manager;
    this.#stream = stream;
    this.#allowGaps = allowGaps;
    this.#fetchCountMax = Math.ceil(fetchBytesMax / messageBytesMax);
  }

  async locate(id: string): Promise<string> {
    const info = await this.#info();
    const last = info.state.last_seq;
    if (id === "newest") return textOf(positionAt(last, info));
    if (/^\d+$/.test(id) && Number(id) <= last) return textOf(positionAt(Number(id), info));
    throw invalid("jetStream", `the ids of ${this.#stream} are numbers up to ${last}`);
  }

  async read(
    filter: string | undefined,
    { after, limit, waitMs }: ReadRequest,
  ): Promise<Batch<JetStreamMessage> | Loss> {
    const cursor = await this.#cursorAt(after, filter);
    if ("lost" in cursor) return cursor;
    const pulled = await this.#pull(cursor, limit, waitMs);
    // Read after the pull, so that it reflects everything trimmed until then.
    const info = await this.#info();
    if (!isSameStream(cursor, info)) return lossAtEnds(cursor, info)!;
    const sequence = after === undefined && pulled[0] ? pulled[0].seq - 1 : cursor.sequence;
    const from = { ...cursor, ...identityOf(info), sequence };
    const expectsAll = !this.#allowGaps && coversStream(filter, info);
    return this.#batchOf(pulled, from, info, expectsAll);
  }

  /**
   * Turns pulled messages into a batch, or reports a loss.
   * @param expectsAll whether every skipped sequence is a loss
   */
  async #batchOf(
    pulled: readonly JsMsg[],
    from: Cursor,
    info: StreamInfo,
    expectsAll: boolean,
  ): Promise<Batch<JetStreamMessage> | Loss> {
    const messages = withoutGaps(pulled, from, info, expectsAll);
    const last = messages.at(-1);
    if (last === undefined) {
      // The next delivery has arrived, so what is missing before it is missing from the stream.
      const isGap = pulled[0]?.info.deliverySequence === from.deliveredCount + 1;
      return (
        lossAtEnds(from, info) ??
        (isGap ? lossInside(from, info) : this.#idle(from, info, expectsAll))
      );
    }
    const { pending: pendingCount, deliverySequence: deliveredCount } = last.info;
    if (
      !expectsAll &&
      (await this.#mayHaveOverflowed(from, messages.length + pendingCount, info))
    ) {
      return lossAtEnds(from, info) ?? lossInside(from, info);
    }
    const moved = { sequence: last.seq, lastSequence: info.state.last_seq };
    if (messages.length === pulled.length) {
      this.#cursor = { ...from, ...moved, pendingCount, deliveredCount };
    }
    const entries = messages.map((message) => entryOf(message, from));
    return { entries, position: entries.at(-1)!.position, lag: pendingCount };
  }

  /**
   * Fetches up to `limit` messages. A fetch waits until it is full, so this asks for no more
   * messages than there are.
   */
  async #pull(
    { consumer, pendingCount }: Cursor,
    limit: number,
    waitMs: number,
  ): Promise<readonly JsMsg[]> {
    if (pendingCount === 0 && waitMs < expiresMs) return [];
    const wanted = Math.max(1, Math.min(limit, pendingCount));
    const messages: JsMsg[] = [];
    for (let bytes = 0; messages.length < wanted && bytes < batchBytes;) {
      const count = Math.min(wanted - messages.length, this.#fetchCountMax);
      const fullLength = messages.length + count;
      for await (const message of await consumer.fetch({
        max_messages: count,
        expires: expiresMs,
      })) {
        messages.push(message);
        bytes += message.data.length;
      }
      if (messages.length < fullLength) break;
    }
    return messages;
  }

  /**
   * Whether the stream's `max_msgs_per_subject` limit may have removed unread messages that match
   * the subject filter. The server does not report the subjects of removed messages, so this looks
   * for two signs together: a gap after the read position, and an unread count that has reached the
   * limit.
   */
  async #mayHaveOverflowed(
    from: Position,
    unreadCount: number,
    info: StreamInfo,
  ): Promise<boolean> {
    const limit = info.config.max_msgs_per_subject;
    if (this.#allowGaps || limit <= 0 || unreadCount < limit || !hasGaps(info)) return false;
    const sequence = Math.max(from.sequence, from.gapsUpTo);
    const { name, num_pending: storedCount } = await this.#addConsumer(sequence, undefined);
    await this.#manager.consumers.delete(this.#stream, name).catch(() => false);
    return storedCount < info.state.last_seq - sequence;
  }

  /**
   * Handles a read that returned no messages. It advances the read position past messages that do
   * not match the subject filter. Otherwise, trimming them from the stream would look like a loss
   * of unread messages.
   */
  async #idle(cursor: Cursor, info: StreamInfo, expectsAll: boolean): Promise<Batch<never> | Loss> {
    const { num_pending: pendingCount, delivered } = await cursor.consumer.info();
    const isInStep = delivered.consumer_seq === cursor.deliveredCount;
    const isAtEnd = isInStep && pendingCount === 0;
    const sequence = isAtEnd ? Math.max(cursor.sequence, cursor.lastSequence) : cursor.sequence;
    if (expectsAll && hasGaps(info) && sequence > Math.max(cursor.sequence, cursor.gapsUpTo)) {
      return lossInside(cursor, info);
    }
    const moved = { ...cursor, sequence, pendingCount, lastSequence: info.state.last_seq };
    if (isInStep) this.#cursor = moved;
    return { entries: [], position: textOf(moved), lag: pendingCount };
  }

  async #cursorAt(after: string | undefined, filter: string | undefined): Promise<Cursor | Loss> {
    const kept = this.#cursor;
    this.#cursor = undefined;
    if (kept !== undefined && textOf(kept) === after) return kept;
    // If this fails, the server removes the unused consumer after a while.
    await kept?.consumer.delete().catch(() => false);
    const info = await this.#info();
    const oldest = positionAt(Math.max(0, info.state.first_seq - 1), info);
    const position = after === undefined ? oldest : positionFrom(after);
    const loss = lossAtEnds(position, info);
    if (loss !== undefined) return loss;
    const made = await this.#addConsumer(position.sequence, filter);
    return {
      ...position,
      consumer: this.#manager.jetstream().consumers.getConsumerFromInfo(made),
      deliveredCount: 0,
      pendingCount: made.num_pending,
      lastSequence: info.state.last_seq,
    };
  }

  #addConsumer(after: number, filter: string | undefined): Promise<ConsumerInfo> {
    return this.#manager.consumers.add(this.#stream, {
      ack_policy: "none",
      deliver_policy: "by_start_sequence",
      opt_start_seq: after + 1,
      ...(filter !== undefined && { filter_subject: filter }),
      inactive_threshold: unusedNanoseconds,
      mem_storage: true,
      num_replicas: 1,
    });
  }

  async #info(): Promise<StreamInfo> {
    const info = await this.#manager.streams.info(this.#stream);
    if (info.config.retention === "limits") return info;
    const why = "removes messages when they are acknowledged, which a source never does";
    throw invalid("jetStream", `${this.#stream} ${why}: use a stream with the retention limits`);
  }
}

/**
 * Whether the subject filter is known to match every message in the stream. If so, a skipped
 * sequence number means a missing message.
 */
function coversStream(filter: string | undefined, { config }: StreamInfo): boolean {
  if (filter === undefined || filter === ">") return true;
  // Mirrors have no subjects, and a stream with sources also holds theirs.
  const { subjects = [], sources = [] } = config as Partial<typeof config>;
  return sources.length === 0 && subjects.length === 1 && subjects[0] === filter;
}

/**
 * Returns the messages before the first missing one, whether it was removed from the stream or lost
 * in delivery.
 */
function withoutGaps(
  messages: readonly JsMsg[],
  { sequence, deliveredCount, gapsUpTo }: Cursor,
  { state }: StreamInfo,
  expectsAll: boolean,
): readonly JsMsg[] {
  const gapAt = messages.findIndex(({ seq, info }, at) => {
    const expected = (messages[at - 1]?.seq ?? sequence) + 1;
    const isTrimmed = seq > expected && state.first_seq > expected;
    const isRemoved = expectsAll && seq > Math.max(expected, gapsUpTo + 1);
    return isTrimmed || isRemoved || info.deliverySequence !== deliveredCount + at + 1;
  });
  return gapAt < 0 ? messages : messages.slice(0, gapAt);
}

function entryOf(given: JsMsg, from: Position): BatchEntry<JetStreamMessage> {
  const { subject, seq: sequence, data, headers } = given;
  const message: JetStreamMessage = {
    subject,
    sequence,
    data,
    headers: Object.fromEntries(headers?.keys().map((name) => [name, headers.get(name)]) ?? []),
    text: () => given.string(),
    json: () => given.json(),
  };
  return { id: String(sequence), position: textOf({ ...from, sequence }), message };
}
