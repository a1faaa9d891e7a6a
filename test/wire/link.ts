/** One direction of a connection, without a network. */
import { LinkDecoder, LinkEncoder } from "../../src/wire/codecs/link-codec.ts";
import { nodeFrameLimits } from "../../src/wire/codecs/node-codecs.ts";
import type { LinkKind } from "../../src/wire/link-rules.ts";
import type { CloseAdvice } from "../../src/wire/close-codes.ts";
import type { CallMessage, Message } from "../../src/wire/messages.ts";
import { callMessage as anyCallMessage, type CallChanges } from "../support/call-message.ts";

export class Link {
  readonly encoder: LinkEncoder;
  readonly decoder: LinkDecoder;

  constructor(kind: LinkKind = "data") {
    this.encoder = new LinkEncoder(nodeFrameLimits);
    this.decoder = new LinkDecoder(nodeFrameLimits);
    this.encoder.become(kind);
    this.decoder.become(kind);
  }

  /** The frames that these messages make. */
  frames(messages: readonly Message[]): readonly Uint8Array[] {
    for (const message of messages) this.encoder.write(message);
    const frames: Uint8Array[] = [];
    for (let frame = this.encoder.take(); frame !== undefined; frame = this.encoder.take()) {
      frames.push(frame);
    }
    return frames;
  }

  /** What comes out at the other end. */
  pass(messages: readonly Message[]): readonly Message[] {
    return this.frames(messages).flatMap((frame) => this.receive(frame).messages);
  }

  receive(frame: Uint8Array): {
    readonly messages: readonly Message[];
    readonly advice: CloseAdvice | undefined;
  } {
    const messages: Message[] = [];
    const advice = this.decoder.decode(frame, (message) => messages.push(message));
    return { messages, advice };
  }
}

/** A call whose bytes the tests of this folder know. */
export function callMessage(changes: CallChanges = {}): CallMessage {
  return anyCallMessage({
    partition: 2,
    tableId: 3,
    functionName: "cart",
    key: "alice",
    timeoutMs: 500,
    input: new Uint8Array(0),
    ...changes,
  });
}
