/**
 * Encodes and decodes `y-websocket` messages
 * (https://github.com/yjs/y-protocols/blob/master/PROTOCOL.md). The y-protocols package can only
 * read them into a Yjs document, which a forwarding node does not have.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { isDocumentId, type AwarenessEntry } from "../../model/documents.ts";

/**
 * The types of Yjs sync messages, indexed by wire code: a state vector, the updates that a vector's
 * sender is missing, and a single update.
 */
const syncTypes = ["vector", "missing", "update"] as const;
const codes = { sync: 0, awareness: 1, auth: 2 };

export type YjsMessage =
  | { readonly type: (typeof syncTypes)[number]; readonly bytes: Uint8Array }
  | { readonly type: "awareness"; readonly entries: readonly AwarenessEntry[] };

/**
 * Parses a `y-websocket` message. Returns `undefined` for the types that a node ignores.
 * @throws MalformedBytes
 */
export function readMessage(frame: Uint8Array): YjsMessage | undefined {
  const reader = new ByteReader(frame);
  const code = reader.varint();
  if (code === codes.sync) {
    const type = syncTypes[reader.varint()];
    return type && { type, bytes: reader.bytes().slice() };
  }
  if (code !== codes.awareness) return undefined;
  reader.reset(reader.bytes());
  const entry = (): AwarenessEntry => [
    reader.varint(),
    reader.varint(),
    reader.string(frame.length),
  ];
  return {
    type: "awareness",
    entries: Array.from({ length: reader.count(frame.length, 3) }, entry),
  };
}

const writer = new ByteWriter();

export function writeMessage(message: YjsMessage): Uint8Array {
  if (message.type !== "awareness")
    return frameOf([codes.sync, syncTypes.indexOf(message.type)], message.bytes);
  writer.varint(message.entries.length);
  for (const [client, clock, state] of message.entries) {
    writer.varint(client);
    writer.varint(clock);
    writer.string(state);
  }
  return frameOf([codes.awareness], writer.take());
}

/** Encodes a "permission denied" message, which clients log to their console. */
export function denialOf(reason: string): Uint8Array {
  return frameOf([codes.auth, 0], new TextEncoder().encode(reason));
}

/**
 * Builds a Yjs update that embeds the document's id in a client's copy, wherever that is stored. It
 * holds one garbage-collected item whose Yjs client id is `documentId`.
 *
 *     clients (1) · items (1) · client · from (0) · type (0: collected) · length (1) · deletes (0)
 */
export function stampOf(documentId: number): Uint8Array {
  for (const number of [1, 1, documentId, 0, 0, 1, 0]) writer.varint(number);
  return writer.take();
}

/** Returns the document ids that `stampOf` has left in a state vector. @throws MalformedBytes */
export function stampsIn(vector: Uint8Array): readonly number[] {
  const reader = new ByteReader(vector);
  const pairs = Array.from(
    { length: reader.count(vector.length, 2) },
    () => [reader.varint(), reader.varint()] as const,
  );
  return pairs.map(([client]) => client).filter(isDocumentId);
}

function frameOf(header: readonly number[], bytes: Uint8Array): Uint8Array {
  for (const number of header) writer.varint(number);
  writer.bytes(bytes);
  // The frame is copied, because a view that waits for a slow reader would keep the whole shared
  // buffer alive.
  return writer.take().slice();
}
