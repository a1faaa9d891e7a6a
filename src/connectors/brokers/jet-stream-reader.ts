/**
 * Reads a stream through a temporary consumer that acknowledges nothing. The consumer only saves work: it
 * is made anew whenever it is not exactly where the stored position is.
 */
import type { Consumer, JetStreamManager, JsMsg, StreamInfo } from "@nats-io/jetstream";
import { invalid } from "../../definition/checks/options.ts";
import type { Batch, BatchEntry, Loss, ReadRequest } from "../adapter.ts";
import type { JetStreamMessage } from "./jet-stream-message.ts";

interface Position {
  /** When the stream was made: a new one of the same name numbers its messages anew. */
  readonly created: string;
  readonly sequence: number;
}

interface Cursor extends Position {
  readonly consumer: Consumer;
  readonly deliveredCount: number;
  readonly pendingCount: number;
  /** Of the stream, before the consumer was last asked. */
  readonly lastSequence: number;
}

/** The least that the client takes. */
const expiresMs = 1_000;
const unusedNanoseconds = 30e9;

export class JetStreamReader {
  readonly #manager: JetStreamManager;
  readonly #stream: string;
  #cursor: Cursor | undefined;

  constructor(manager: JetStreamManager, stream: string) {
    this.#manager = manager;
    this.#stream = stream;
  }

  async locate(id: string): Promise<string> {
    const { created, state } = await this.#info();
    if (id === "newest") return textOf({ created, sequence: state.last_seq });
    if (/^\d+$/.test(id) && Number(id) <= state.last_seq) {
      return textOf({ created, sequence: Number(id) });
    }
    throw invalid("jetStream", `the ids of ${this.#stream} are numbers up to ${state.last_seq}`);
  }

  async read(
    filter: string | undefined,
    { after, limit, waitMs }: ReadRequest,
  ): Promise<Batch<JetStreamMessage> | Loss> {
    const cursor = await this.#cursorAt(after, filter);
    if ("lost" in cursor) return cursor;
    const pulled = await pull(cursor, limit, waitMs);
    // After the pull, so that it tells of all that was trimmed before.
    const info = await this.#info();
    const sequence = after === undefined && pulled[0] ? pulled[0].seq - 1 : cursor.sequence;
    const messages = withoutGaps(pulled, { ...cursor, sequence }, info);
    const last = messages.at(-1);
    if (last === undefined || info.created !== cursor.created) {
      return this.#lossOf(cursor, info) ?? this.#idle(cursor, info);
    }
    const { pending: pendingCount, deliverySequence: deliveredCount } = last.info;
    const moved = { sequence: last.seq, lastSequence: info.state.last_seq };
    if (messages.length === pulled.length) {
      this.#cursor = { ...cursor, ...moved, pendingCount, deliveredCount };
    }
    const entries = messages.map((message) => entryOf(message, cursor.created));
    return { entries, position: entries.at(-1)!.position, lag: pendingCount };
  }

  /** Moves past the messages of other subjects, or their trimming would look like a loss. */
  async #idle(cursor: Cursor, { state }: StreamInfo): Promise<Batch<never>> {
    const { num_pending: pendingCount, delivered } = await cursor.consumer.info();
    const isInStep = delivered.consumer_seq === cursor.deliveredCount;
    const isAtEnd = isInStep && pendingCount === 0;
    const sequence = isAtEnd ? Math.max(cursor.sequence, cursor.lastSequence) : cursor.sequence;
    const moved = { ...cursor, sequence, pendingCount, lastSequence: state.last_seq };
    if (isInStep) this.#cursor = moved;
    return { entries: [], position: textOf(moved), lag: pendingCount };
  }

  async #cursorAt(after: string | undefined, filter: string | undefined): Promise<Cursor | Loss> {
    const kept = this.#cursor;
    this.#cursor = undefined;
    if (kept !== undefined && textOf(kept) === after) return kept;
    // Else the server removes it when it has been unused for a while.
    await kept?.consumer.delete().catch(() => false);
    const info = await this.#info();
    const oldest = { created: info.created, sequence: Math.max(0, info.state.first_seq - 1) };
    const position = after === undefined ? oldest : positionFrom(after);
    const loss = this.#lossOf(position, info);
    if (loss !== undefined) return loss;
    const made = await this.#manager.consumers.add(this.#stream, {
      ...{ ack_policy: "none", deliver_policy: "by_start_sequence" },
      opt_start_seq: position.sequence + 1,
      ...(filter !== undefined && { filter_subject: filter }),
      ...{ inactive_threshold: unusedNanoseconds, mem_storage: true, num_replicas: 1 },
    });
    return {
      ...position,
      consumer: this.#manager.jetstream().consumers.getConsumerFromInfo(made),
      ...{ deliveredCount: 0, pendingCount: made.num_pending, lastSequence: info.state.last_seq },
    };
  }

  async #info(): Promise<StreamInfo> {
    const info = await this.#manager.streams.info(this.#stream);
    if (info.config.retention === "limits") return info;
    const why = "removes messages when they are acknowledged, which a source never does";
    throw invalid("jetStream", `${this.#stream} ${why}: use a stream with the retention limits`);
  }

  #lossOf({ created, sequence }: Position, info: StreamInfo): Loss | undefined {
    const { first_seq: first, last_seq: last } = info.state;
    const name = `the stream ${this.#stream}`;
    if (created !== info.created || last < sequence) return { lost: `${name} was replaced` };
    if (first <= sequence + 1) return undefined;
    return {
      lost: `${name} was trimmed, and has lost up to ${first - sequence - 1} unread messages`,
    };
  }
}

/** A fetch waits until it is full, so it asks for no more than there are. */
async function pull(cursor: Cursor, limit: number, waitMs: number): Promise<readonly JsMsg[]> {
  const { consumer, pendingCount } = cursor;
  if (pendingCount === 0 && waitMs < expiresMs) return [];
  const count = Math.max(1, Math.min(limit, pendingCount));
  const messages: JsMsg[] = [];
  for await (const message of await consumer.fetch({ max_messages: count, expires: expiresMs })) {
    messages.push(message);
  }
  return messages;
}

/** Up to the first one before which a message was lost on its way, or may have been trimmed. */
function withoutGaps(
  messages: readonly JsMsg[],
  { sequence, deliveredCount }: Cursor,
  { state }: StreamInfo,
): readonly JsMsg[] {
  const gapAt = messages.findIndex(({ seq, info }, at) => {
    const expected = (messages[at - 1]?.seq ?? sequence) + 1;
    const isTrimmed = seq > expected && state.first_seq > expected;
    return isTrimmed || info.deliverySequence !== deliveredCount + at + 1;
  });
  return gapAt < 0 ? messages : messages.slice(0, gapAt);
}

function entryOf(given: JsMsg, created: string): BatchEntry<JetStreamMessage> {
  const { subject, seq: sequence, data, headers } = given;
  const message: JetStreamMessage = {
    ...{ subject, sequence, data },
    headers: Object.fromEntries(headers?.keys().map((name) => [name, headers.get(name)]) ?? []),
    text: () => given.string(),
    json: () => given.json(),
  };
  return { id: String(sequence), position: textOf({ created, sequence }), message };
}

function textOf({ created, sequence }: Position): string {
  return `${sequence} ${created}`;
}

function positionFrom(text: string): Position {
  const [, sequence, created] = /^(\d+) (\S+)$/.exec(text) ?? [];
  if (created === undefined) throw new Error("the stored position is not of JetStream: call seek");
  return { created, sequence: Number(sequence) };
}
