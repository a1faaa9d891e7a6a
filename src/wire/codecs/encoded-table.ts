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

export interface EncodedTable {
  /**
   * Returns the routing table message's payload, encoded for the given protocol version.
   * @throws LatticeError `invalid_argument` for a name that every receiver would refuse
   */
  payload(protocol: number): Uint8Array;
}

const codec = compile<TableMessage>(tableFields, "table");

/** Wraps a routing table so that it is encoded on demand, at most once per protocol version. */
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
