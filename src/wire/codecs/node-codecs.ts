/** The codecs for nodes: all messages, including those between nodes. */
import { limits } from "../../model/limits.ts";
import type { PrimariesMessage } from "../messages.ts";
import {
  readCall,
  readFailure,
  readReply,
  writeCall,
  writeFailure,
  writeReply,
} from "./call-codec.ts";
import { bool, list, name, oneOf, struct, varint, view, type FieldsOf } from "./field.ts";
import { fragmenting } from "./fragments.ts";
import type { FrameLimits } from "./link-codec.ts";
import { membershipField } from "./membership-fields.ts";
import { sharedLayouts, tableOf, type Layouts } from "./message-codecs.ts";
import { readReplication, writeReplication } from "./replication-fields.ts";
import { readStep, writeStep } from "./step-codec.ts";
import { functionsFields, partitionsMax } from "./table-fields.ts";

const livesMax = 65_536;

const leadFields: FieldsOf<PrimariesMessage["entries"][number]> = {
  partition: varint,
  term: varint,
};

export const nodeCodecs = tableOf({
  ...sharedLayouts,
  call: { write: writeCall, read: readCall },
  reply: { write: writeReply, read: readReply },
  failure: { write: writeFailure, read: readFailure },
  memory: { level: oneOf(["ample", "tight", "full"]), percent: varint },
  membership: { message: membershipField },
  disk: { state: oneOf(["none", "works", "fails"]), lives: list(varint, livesMax) },
  candidacy: { isCandidate: bool },
  generation: { genesis: name, restoredAt: varint, heldAt: varint },
  behind: { isBehind: bool },
  padding: { bytes: view },
  "lease-request": { askedAt: varint },
  lease: {
    askedAt: varint,
    grants: list(struct({ partition: varint, term: varint }), partitionsMax),
  },
  replication: { write: writeReplication, read: readReplication },
  step: { write: writeStep, read: readStep },
  functions: functionsFields,
  primaries: { entries: list(struct(leadFields), partitionsMax) },
} satisfies Layouts);

export const nodeFrameLimits: FrameLimits = {
  maxFrameBytes: limits.nodeFrameBytesMax,
  afterWelcome: "data",
  codecs: nodeCodecs,
  fragmenting,
};
