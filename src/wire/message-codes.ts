import type { Message } from "./messages.ts";

export type MessageType = Message["type"];

/** The numeric code that identifies each message type on the wire. Codes are never reused. */
export const messageCodes: Readonly<Record<MessageType, number>> = {
  hello: 1,
  welcome: 2,
  refused: 3,
  goodbye: 4,
  echo: 5,
  large: 6,
  call: 16,
  reply: 17,
  failure: 18,
  cancel: 19,
  time: 20,
  credentials: 21,
  renew: 22,
  inspect: 23,
  inspected: 24,
  table: 32,
  primaries: 33,
  watch: 34,
  unwatch: 35,
  snapshot: 36,
  change: 37,
  "watch-end": 38,
  functions: 39,
  memory: 40,
  sync: 41,
  synced: 42,
  membership: 48,
  replication: 49,
  disk: 50,
  generation: 52,
  behind: 53,
  padding: 54,
};
