/**
 * A routing table as bytes that fit every link. It is the largest message that is the same for many
 * clients: if a thousand connect at once, a node encodes it only once. It contains no interned
 * names, because those differ between links.
 */
import { ByteWriter } from "../../codec/byte-writer.ts";
import { compile } from "./field.ts";
import { linkRules } from "../link-rules.ts";
import { SenderNames } from "./link-names.ts";
import type { TableMessage } from "../messages.ts";
import { tableFields } from "./table-fields.ts";

export interface EncodedTable {
  /**
   * The payload of the message, in this version of the protocol.
   * @throws LatticeError `invalid_argument` for a name that every receiver would refuse
   */
  payload(protocol: number): Uint8Array;
}

const codec = compile<TableMessage>(tableFields, "table");

/** Encodes the table once for each requested version. */
export function encodeTable(message: TableMessage): EncodedTable {
  const payloads = new Map<number, Uint8Array>();
  return {
    payload(protocol) {
      const known = payloads.get(protocol);
      if (known !== undefined) return known;
      const bytes = new ByteWriter();
      const names = new SenderNames(linkRules["to-client"]);
      codec.write({ agreed: { protocol }, bytes, names }, message);
      const payload = bytes.take();
      payloads.set(protocol, payload);
      return payload;
    },
  };
}
