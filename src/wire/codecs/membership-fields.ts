/** The wire format of membership messages. Node ids and zones repeat, so they are interned. */
import {
  bool,
  float,
  list,
  name,
  oneOf,
  struct,
  text,
  union,
  varint,
  type Field,
} from "./field.ts";
import { addressBytesMax } from "./greeting-fields.ts";
import type { MembershipMessage, MemberUpdate } from "../membership-messages.ts";

/** The maximum number of members in one membership message. */
const membersPerMessageMax = 512;

const update: Field<MemberUpdate> = struct<MemberUpdate>({
  id: name,
  boot: varint,
  refutations: varint,
  status: oneOf(["alive", "suspect", "dead", "left", "gone"]),
  leaving: bool,
  restarts: varint,
  damped: bool,
  address: text(addressBytesMax),
  zone: name,
  weight: float,
  from: name,
});

const updates = list(update, membersPerMessageMax);

export const membershipField: Field<MembershipMessage> = union<MembershipMessage>({
  ping: { code: 1, fields: { sequence: varint, target: name, updates } },
  ack: { code: 2, fields: { sequence: varint, clock: varint, clockSynchronized: bool, updates } },
  "ping-request": { code: 3, fields: { sequence: varint, target: name, updates } },
  nack: { code: 4, fields: { sequence: varint } },
  gossip: { code: 5, fields: { updates } },
  digest: { code: 6, fields: { digest: float, reply: bool } },
  state: { code: 7, fields: { members: updates, reply: bool } },
  "link-lost": { code: 8, fields: { node: name, boot: varint } },
});
