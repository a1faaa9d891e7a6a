/**
 * Which messages are allowed in one direction of a connection, and how large they may be. A
 * connection starts as `greeting`; the handshake determines its kind. Clients are not trusted, so
 * they may send only a few small messages. Control channels only carry small messages, so that
 * probes are never delayed.
 */
import { clientLimits } from "../model/client-limits.ts";
import { messageCodes, type MessageType } from "./message-codes.ts";
import type { NameLimits } from "./codecs/link-names.ts";

export type LinkKind = "greeting" | "from-client" | "to-client" | "control" | "data" | "bulk";

export interface LinkRules extends NameLimits {
  readonly kind: LinkKind;
  /** The maximum size of one message, excluding its type and length. */
  readonly messageBytesMax: number;
  readonly frameBytesMax: number;
  /** The size in bytes at which a sender ends the current frame and starts a new one. */
  readonly sealBytes: number;
  /** Has a 1 at the numeric code of each message type that this link accepts. */
  readonly accepted: Uint8Array;
}

const kibibyte = 1024;
/** The maximum overhead of a message beyond its payload, in bytes. */
const envelopeBytesMax = 128 * kibibyte;
/**
 * The size at which a sender ends a frame. Longer frames would be no more efficient, and shorter
 * ones would cost more per call.
 */
const sealBytes = 64 * kibibyte;
/**
 * How many bytes a frame may exceed the message size limit by. This leaves room for the frame's
 * version byte, the message's type and length, and earlier messages in the same frame.
 */
const frameSlackBytes = 2 * sealBytes;

const nodeMessages: readonly MessageType[] = Object.keys(messageCodes) as MessageType[];
const clientMessages: readonly MessageType[] = [
  "goodbye",
  "echo",
  "credentials",
  "call",
  "cancel",
  "inspect",
  "watch",
  "unwatch",
  "sync",
];
const answersToClients: readonly MessageType[] = [
  "echo",
  "large",
  "time",
  "renew",
  "refused",
  "goodbye",
  "reply",
  "failure",
  "inspected",
  "table",
  "snapshot",
  "change",
  "watch-end",
  "synced",
];

const betweenNodes = {
  messageBytesMax: clientLimits.nodeFrameBytesMax - frameSlackBytes,
  frameBytesMax: clientLimits.nodeFrameBytesMax,
  sealBytes,
  namesMax: 4096,
  nameBytesMax: 512,
  accepted: accepting(nodeMessages),
};

export const linkRules: Readonly<Record<LinkKind, LinkRules>> = {
  greeting: {
    ...betweenNodes,
    kind: "greeting",
    accepted: accepting(["hello", "welcome", "refused", "goodbye"]),
  },
  "from-client": {
    kind: "from-client",
    messageBytesMax: clientLimits.clientPayloadBytesMax + envelopeBytesMax,
    frameBytesMax: clientLimits.clientPayloadBytesMax + envelopeBytesMax + frameSlackBytes,
    sealBytes,
    namesMax: 128,
    nameBytesMax: 160,
    accepted: accepting(clientMessages),
  },
  "to-client": {
    ...betweenNodes,
    kind: "to-client",
    accepted: accepting(answersToClients),
  },
  control: {
    ...betweenNodes,
    kind: "control",
    messageBytesMax: clientLimits.controlMessageBytesMax,
    frameBytesMax: 3 * clientLimits.controlMessageBytesMax,
    sealBytes: clientLimits.controlMessageBytesMax,
  },
  data: { ...betweenNodes, kind: "data" },
  bulk: { ...betweenNodes, kind: "bulk" },
};

function accepting(types: readonly MessageType[]): Uint8Array {
  const accepted = new Uint8Array(256);
  for (const type of types) accepted[messageCodes[type]] = 1;
  return accepted;
}
