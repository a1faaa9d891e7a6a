/**
 * The layouts of messages that both clients and nodes use. The others are in `client-codecs.ts` and
 * `node-codecs.ts`, so that clients carry no unnecessary code.
 */
import { clientLimits } from "../../model/client-limits.ts";
import {
  bool,
  compile,
  text,
  varint,
  type FieldsOf,
  type Incoming,
  type Outgoing,
} from "./field.ts";
import { goodbyeFields, helloFields, refusedFields, welcomeFields } from "./greeting-fields.ts";
import { messageCodes, type MessageType } from "../message-codes.ts";
import type { Message } from "../messages.ts";
import {
  cancelFields,
  changeFields,
  snapshotFields,
  tableFields,
  unwatchFields,
  watchEndFields,
  watchFields,
} from "./table-fields.ts";

type MessageOf<T extends MessageType> = Extract<Message, { readonly type: T }>;

interface ByHand<M> {
  readonly write: (to: Outgoing, message: M) => void;
  /** Decodes one message. @throws MalformedBytes if the bytes are invalid */
  readonly read: (from: Incoming) => M;
}

/** The wire layout of each message type: its fields in order, or a hand-written codec. */
export type Layouts = {
  readonly [T in MessageType]: FieldsOf<Omit<MessageOf<T>, "type">> | ByHand<MessageOf<T>>;
};

export interface MessageCodec extends ByHand<Message> {
  readonly code: number;
}

type CodecsByType = Readonly<
  Partial<Record<MessageType, MessageCodec>> & Record<"call" | "reply", MessageCodec>
>;

/** The message codecs available to one side of a connection. */
export interface Codecs {
  readonly byType: CodecsByType;
  /** The codecs, indexed by the message's number on the wire. */
  readonly byCode: readonly (MessageCodec | undefined)[];
}

export const sharedLayouts = {
  hello: helloFields,
  welcome: welcomeFields,
  refused: refusedFields,
  goodbye: goodbyeFields,
  echo: { reply: bool },
  large: { bytes: varint },
  cancel: cancelFields,
  inspect: { id: varint, round: varint },
  inspected: { round: varint, hasNoEffect: bool },
  time: { time: varint },
  credentials: { token: text(clientLimits.helloFrameBytesMax) },
  renew: {},
  table: tableFields,
  watch: watchFields,
  unwatch: unwatchFields,
  snapshot: snapshotFields,
  change: changeFields,
  "watch-end": watchEndFields,
  sync: { id: varint, round: varint },
  synced: { id: varint, round: varint, isCurrent: bool },
} satisfies Partial<Layouts>;

export function tableOf(layouts: Partial<Layouts> & Pick<Layouts, "call" | "reply">): Codecs {
  const byType: Partial<Record<MessageType, MessageCodec>> = {};
  const byCode: (MessageCodec | undefined)[] = new Array<undefined>(256).fill(undefined);
  for (const [type, layout] of Object.entries(layouts) as [MessageType, object][]) {
    const code = messageCodes[type];
    const codec = { code, ...(isByHand(layout) ? layout : compile<Message>(layout, type)) };
    byType[type] = byCode[code] = codec;
  }
  return { byType: byType as CodecsByType, byCode };
}

function isByHand(layout: object): layout is ByHand<Message> {
  return "write" in layout && typeof layout.write === "function";
}
