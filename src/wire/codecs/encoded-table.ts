/**
 * Encodes a routing table once for use on any connection. It is the largest message that many
 * clients share: if a thousand connect at once, a node encodes it only once. It contains no
 * interned names, because those differ between connections.
 */
import { ByteWriter } from "../../codec/byte-writer.ts";
import { compile } from "./field.ts";
import { linkRules } from "../link-rules.ts";
import { SenderNames } from "./link-names.ts";
import type { TableMessage } from "../messages.ts";
import { tableFields } from "./table-fields.ts";

/** The payload of a `table` message. */
export type EncodedTable = Uint8Array;

const codec = compile<TableMessage>(tableFields, "table");

/** @throws LatticeError `invalid_argument` for a name that every receiver would refuse */
export function encodeTable(message: TableMessage): EncodedTable {
  const bytes = new ByteWriter();
  codec.write({ bytes, names: new SenderNames(linkRules["to-client"]) }, message);
  return bytes.take();
}
