/**
 * Messages ⇄ frames, one encoder and one decoder per connection. A frame is a version byte and
 * messages, each a type, a length and a payload; `../README.md` has the bytes.
 *
 * The decoder protects everything else from the network: for any bytes, it returns messages or
 * advises to close the connection. It never throws by itself, never reads past a frame and never
 * allocates more than the frame holds. It follows the handshake: before that it only reads a hello
 * of at most 8 KiB, and afterwards clients may send less than nodes.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import { noBytes } from "../../model/empty.ts";
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import { clientLimits } from "../../model/client-limits.ts";
import { oversizedInput, readReply, writeCall } from "./call-codec.ts";
import { closeCodes, type CloseAdvice } from "../close-codes.ts";
import type { EncodedTable } from "./encoded-table.ts";
import type { Incoming, Outgoing } from "./field.ts";
import { fragmentedBytesMax, type FragmentAssembly, type Fragmenting } from "./fragments.ts";
import { ReceiverNames, SenderNames } from "./link-names.ts";
import { linkRules, type LinkKind, type LinkRules } from "../link-rules.ts";
import type { Codecs, MessageCodec } from "./message-codecs.ts";
import { messageCodes } from "../message-codes.ts";
import type { HelloMessage, Message } from "../messages.ts";

/**
 * The first byte of every frame. It is the version of the frame layout and of the handshake
 * messages `hello` and `refused`. Every release must be able to read these, so it never changes.
 */
const frameVersion = 1;

const { call: callCode, hello: helloCode, reply: replyCode } = messageCodes;

/** The frame size and message types that one end of a connection accepts. */
export interface FrameLimits {
  /** The largest frame that the transport should accept, in any phase of the connection. */
  readonly maxFrameBytes: number;
  /**
   * The kind that an outgoing connection takes on once it receives `welcome`. The kind determines
   * which messages and sizes it accepts.
   */
  readonly afterWelcome: LinkKind;
  /** The codecs of the messages that this end supports. Clients omit those that only nodes need. */
  readonly codecs: Codecs;
  /** The code for fragments, which only nodes need. */
  readonly fragmenting?: Fragmenting;
}

/**
 * Collects messages into frames. It sends nothing itself: after a batch of `write`, call `take`
 * until it returns `undefined`.
 */
export class LinkEncoder {
  readonly #to: Outgoing;
  readonly #codecs: Codecs;
  /** The codec of replies, cached because most messages that a node writes are replies. */
  readonly #reply: MessageCodec;
  readonly #fragmenting: Fragmenting | undefined;
  #rules: LinkRules = linkRules.greeting;
  readonly #sealed: Uint8Array[] = [];
  #sealedBytes = 0;

  constructor({ codecs, fragmenting }: FrameLimits) {
    const names = new SenderNames(linkRules.greeting);
    this.#to = { bytes: new ByteWriter(), names };
    this.#codecs = codecs;
    this.#fragmenting = fragmenting;
    this.#reply = codecs.byType.reply;
  }

  /** The number of encoded bytes that `take` has not yet returned. */
  get pendingBytes(): number {
    return this.#sealedBytes + this.#to.bytes.length;
  }

  /**
   * Sets the link kind whose limits apply to outgoing messages. Writing `hello` or `welcome` does
   * so automatically.
   */
  become(kind: LinkKind): void {
    this.#rules = linkRules[kind];
    this.#to.names.setLimits(this.#rules);
  }

  /**
   * Adds a message to the frame. If it throws, nothing was added.
   * @throws LatticeError `too_large` above the limit of the link, `invalid_argument` for a name or
   *   key that every receiver would refuse
   */
  write(message: Message): void {
    const { bytes, names } = this.#to;
    const lengthBefore = bytes.length;
    try {
      if (lengthBefore === 0) bytes.u8(frameVersion);
      this.#writeBlock(message);
    } catch (error) {
      bytes.truncate(lengthBefore);
      names.forget();
      throw error;
    }
    names.keep();
    if (bytes.length >= this.#rules.sealBytes) this.#seal();
    if (message.type === "hello") this.become(kindAfterHello(message));
    else if (message.type === "welcome" && this.#rules.kind === "greeting") this.become("data");
  }

  /**
   * Adds a pre-encoded routing table to the current frame.
   * @throws LatticeError `too_large` as `write` does
   */
  writeTable(table: EncodedTable): void {
    const { bytes } = this.#to;
    const lengthBefore = bytes.length;
    try {
      if (lengthBefore === 0) bytes.u8(frameVersion);
      bytes.u8(messageCodes.table);
      const block = bytes.openBlock();
      bytes.raw(table);
      this.#close("table", block);
    } catch (error) {
      bytes.truncate(lengthBefore);
      throw error;
    }
    if (bytes.length >= this.#rules.sealBytes) this.#seal();
  }

  #writeBlock(message: Message): void {
    const to = this.#to;
    const { bytes } = to;
    if (message.type === "call") {
      const refused = this.#rules.kind === "from-client" ? oversizedInput(message) : undefined;
      if (refused !== undefined) throw refused;
      bytes.u8(callCode);
      const block = bytes.openBlock();
      writeCall(to, message);
      this.#close(message.type, block);
    } else if (message.type === "reply") {
      bytes.u8(replyCode);
      const block = bytes.openBlock();
      this.#reply.write(to, message);
      this.#close(message.type, block);
    } else {
      const codec = this.#codecs.byType[message.type];
      if (codec === undefined) assert(false, `a client cannot send ${message.type}`);
      bytes.u8(codec.code);
      const block = bytes.openBlock();
      codec.write(to, message);
      this.#close(message.type, block);
    }
  }

  #close(type: Message["type"], block: number): void {
    const { bytes } = this.#to;
    const length = bytes.length - block;
    if (
      length > this.#rules.messageBytesMax &&
      !fitsFragments(messageCodes[type], length, this.#rules)
    ) {
      const size = `${length.toLocaleString("en-US")} bytes`;
      const most = this.#rules.messageBytesMax.toLocaleString("en-US");
      const where = `on a ${this.#rules.kind} link`;
      throw new LatticeError("too_large", `a ${type} of ${size}, at most ${most} ${where}`);
    }
    bytes.closeBlock(block);
  }

  /**
   * Removes and returns the next frame to send, or `undefined` if there is none. The encoder never
   * modifies a returned frame.
   */
  take(): Uint8Array | undefined {
    const sealed = this.#sealed.shift();
    if (sealed !== undefined) {
      this.#sealedBytes -= sealed.length;
      return sealed;
    }
    return this.#to.bytes.length === 0 ? undefined : this.#to.bytes.take();
  }

  #seal(): void {
    const frame = this.#to.bytes.take();
    const isWhole = frame.length <= this.#rules.frameBytesMax;
    for (const sealed of isWhole ? [frame] : this.#fragmenting!.cut(frame)) {
      this.#sealed.push(sealed);
      this.#sealedBytes += sealed.length;
    }
  }
}

export class LinkDecoder {
  readonly #from: Incoming;
  readonly #codecs: Codecs;
  /** The codec of calls, cached because most messages that a node reads are calls. */
  readonly #call: MessageCodec;
  readonly #afterWelcome: LinkKind;
  #rules: LinkRules = linkRules.greeting;
  readonly #fragments: FragmentAssembly | undefined;
  #isDecoding = false;
  #advice: CloseAdvice | undefined;

  constructor(frameLimits: FrameLimits) {
    this.#from = {
      bytes: new ByteReader(),
      names: new ReceiverNames(linkRules.greeting),
      principal: undefined,
    };
    this.#codecs = frameLimits.codecs;
    this.#call = frameLimits.codecs.byType.call;
    this.#afterWelcome = frameLimits.afterWelcome;
    this.#fragments = frameLimits.fragmenting?.assembly();
  }

  /** Sets the principal to which all further calls on this client link are attributed. */
  set principal(id: string) {
    this.#from.principal = id;
  }

  /** The link's current kind, which decides what messages and sizes it accepts. */
  get kind(): LinkKind {
    return this.#rules.kind;
  }

  /**
   * Sets the link kind whose rules apply to incoming messages. Reading `hello` or `welcome` does so
   * automatically.
   */
  become(kind: LinkKind): void {
    this.#rules = linkRules[kind];
    this.#from.names.setLimits(this.#rules);
  }

  /**
   * Passes the messages of a frame to `handler`, in order and synchronously; their payloads are
   * views into the frame. For a bad frame, returns how to close the connection; messages before the
   * bad one have been passed on. Throws only what `handler` throws.
   */
  decode(frame: Uint8Array, handler: (message: Message) => void): CloseAdvice | undefined {
    assert(!this.#isDecoding, "a frame arrived while another was being handled");
    if (frame.length > this.#rules.frameBytesMax) return tooLarge("frame", frame.length);
    const fragments = this.#fragments;
    if (this.#rules.kind !== "data" || !fragments?.takes(frame))
      return this.#decodeWhole(frame, handler);
    if (fragments.byteCount > fragmentedBytesMax + this.#rules.frameBytesMax)
      return tooLarge("frame", fragments.byteCount);
    const whole = fragments.add(frame);
    return whole && this.#decodeWhole(whole, handler);
  }

  #decodeWhole(frame: Uint8Array, handler: (message: Message) => void): CloseAdvice | undefined {
    const { bytes } = this.#from;
    bytes.reset(frame);
    if (bytes.remaining === 0) return malformed("an empty frame");
    const version = bytes.u8();
    if (version !== frameVersion) {
      const reason = `frame version ${version}, this node reads ${frameVersion}`;
      return { code: closeCodes.protocol, reason };
    }
    this.#isDecoding = true;
    try {
      while (bytes.remaining > 0) {
        const message = this.#next(frame);
        if (message === undefined) return this.#advice;
        this.#follow(message);
        handler(message);
      }
    } finally {
      this.#isDecoding = false;
      // Do not keep the frame alive.
      bytes.reset(noBytes);
    }
    return undefined;
  }

  /**
   * Decodes the frame's next message. If it is invalid, stores the close code and reason in
   * `#advice` and returns `undefined`.
   */
  #next(frame: Uint8Array): Message | undefined {
    const { bytes } = this.#from;
    const code = bytes.u8();
    try {
      if (this.#rules.accepted[code] === 0) {
        const problem = `${nameOf(code)} is not accepted on a ${this.#rules.kind} link`;
        this.#advice = malformed(problem);
        return undefined;
      }
      const length = bytes.varint();
      if (length > this.#rules.messageBytesMax && !fitsFragments(code, length, this.#rules)) {
        this.#advice = tooLarge(nameOf(code), length);
        return undefined;
      }
      if (code === helloCode && frame.length > clientLimits.helloFrameBytesMax) {
        this.#advice = tooLarge("frame with a hello", frame.length);
        return undefined;
      }
      return this.#read(code, length);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
      const at = String(bytes.position);
      this.#advice = malformed(`${nameOf(code)} ${error.message} at byte ${at}`);
      return undefined;
    }
  }

  #read(code: number, length: number): Message {
    const from = this.#from;
    const outer = from.bytes.narrow(length);
    const message =
      code === callCode
        ? this.#call.read(from)
        : code === replyCode
          ? readReply(from)
          : this.#codecs.byCode[code]!.read(from);
    from.bytes.finish();
    from.bytes.widen(outer);
    return message;
  }

  #follow(message: Message): void {
    if (message.type === "hello") {
      this.become(kindAfterHello(message));
      if (message.node === undefined) this.principal = "";
    } else if (message.type === "welcome") {
      this.become(this.#afterWelcome);
    }
  }
}

/**
 * Whether a message above its link's limit may be sent in fragments. Only calls and replication
 * messages may, as they can carry a whole entity.
 */
function fitsFragments(code: number, length: number, rules: LinkRules): boolean {
  const carriesKeys = code === callCode || code === messageCodes.replication;
  return carriesKeys && length <= fragmentedBytesMax && rules.kind === "data";
}

function kindAfterHello(hello: HelloMessage): LinkKind {
  return hello.node === undefined ? "from-client" : hello.channel;
}

function nameOf(code: number): string {
  const entry = Object.entries(messageCodes).find(([, known]) => known === code);
  return entry === undefined ? `message ${code}` : entry[0];
}

function malformed(reason: string): CloseAdvice {
  return { code: closeCodes.malformed, reason: reason.slice(0, 123) };
}

function tooLarge(what: string, length: number): CloseAdvice {
  return { code: closeCodes.tooLarge, reason: `a ${what} of ${length} bytes is too large` };
}
