/**
 * A pending call as the message that goes to a node, with its terms. One object serves all calls of
 * a client: messages are encoded as soon as they are sent, so it can be reused for the next call.
 */
import type { Acks, ReadFrom, WhenSplit } from "../model/acks.ts";
import { plainTerms, type CallTerms } from "../model/call-terms.ts";
import type { Mark } from "../model/mark.ts";
import type { CallMessage } from "../wire/messages.ts";
import type { SessionMarks } from "../routing/session-marks.ts";
import type { PendingCall } from "./pending-call.ts";

export class OutgoingCall implements CallMessage, CallTerms {
  readonly type = "call";
  readonly hop = 1;
  readonly path = "";
  /** The node knows who the client is. */
  readonly principal = "";
  readonly outbox = false;
  readonly chain = plainTerms.chain;
  readonly #clientId: string;
  readonly #session: SessionMarks | undefined;
  #call: PendingCall;
  tableId = 0;
  timeoutMs = 0;
  received = 0;
  settled = 0;

  /** @param clientId the caller id of protected calls */
  constructor(clientId: string, call: PendingCall, session: SessionMarks | undefined) {
    this.#clientId = clientId;
    this.#session = session;
    this.#call = call;
  }

  get terms(): CallTerms {
    return this;
  }

  /** Switches to another call; set `tableId`, `timeoutMs`, `received` and `settled` as well. */
  set call(call: PendingCall) {
    this.#call = call;
  }

  get id(): number {
    return this.#call.id;
  }

  get partition(): number {
    return this.#call.partition;
  }

  get functionName(): string {
    return this.#call.request.functionName;
  }

  get key(): string {
    return this.#call.request.key;
  }

  get operation(): string {
    return this.#call.request.operation;
  }

  get caller(): string {
    return this.#call.number > 0 ? this.#clientId : this.#call.idempotencyKey;
  }

  get number(): number {
    return this.#call.number;
  }

  get endsAt(): number {
    return this.#call.endsAt;
  }

  get acks(): Acks | undefined {
    return this.#call.request.options.acks;
  }

  get whenSplit(): WhenSplit | undefined {
    return this.#call.request.options.whenSplit;
  }

  get readFrom(): ReadFrom {
    return this.#call.readFrom;
  }

  get inSession(): boolean {
    return this.#session !== undefined;
  }

  get ageTime(): number {
    return this.#call.ageTime;
  }

  get ageId(): string {
    return this.ageTime === 0 ? "" : `${this.#clientId}.${String(this.#call.sequence)}`;
  }

  get trace(): string {
    return this.#call.request.options.traceparent ?? "";
  }

  get retry(): boolean {
    return this.#call.attempts?.mayHaveRun === true;
  }

  get degradedAllowed(): boolean {
    return this.#call.degradedAllowed;
  }

  get piped(): boolean {
    return this.#call.request.isPiped === true;
  }

  get seen(): Mark | undefined {
    return this.#session?.seenOf(this.#call.partition);
  }

  get input(): Uint8Array {
    return this.#call.input;
  }
}
