/**
 * The form in which a source keeps a message that it could not route. It is a stored format. A message
 * that is no `Value`, or is too large, stays at the broker, and is read again for a retry.
 */
import { isDeepStrictEqual } from "node:util";
import { decodeValue, encodeValue } from "../codec/value-bytes.ts";
import { limits } from "../model/limits.ts";
import { checkValue } from "../model/value-check.ts";
import { maxValueDepth, type Value } from "../model/value.ts";
import type { BatchEntry, PartitionRequest, SourceAdapter } from "./adapter.ts";

export type KeptMessage =
  | { readonly id: string; readonly message: Value }
  /** `after` is the position before the message, or "" for the oldest one. */
  | { readonly id: string; readonly after: string };

/** Turns the messages of a built-in adapter into values, and back. */
interface Packing<M, V extends Value> {
  pack(message: M): V;
  unpack(packed: V): M;
}

const packingMember = "~packing";
/** These leave room for the id, and for the object around the message. */
const keptBytesMax = limits.clientPayloadBytesMax - 64 * 1024;
const bounds = { depthMax: maxValueDepth - 1, nodesMax: limits.valueNodesMax - 8 };

/** Returns the member by which an adapter says how its messages are kept. */
export function packedBy<M, V extends Value>(packing: Packing<M, V>): object {
  return { [packingMember]: packing };
}

export function keptOf<M>(
  from: SourceAdapter<M>,
  { id, message }: BatchEntry<M>,
  after: string,
): KeptMessage {
  const packed = packingOf(from)?.pack(message) ?? message;
  return isKeptAsItIs(packed) ? { id, message: packed } : { id, after };
}

/** @throws if the message has to be read again, and the broker fails or no longer has it */
export async function messageOf<M>(
  from: SourceAdapter<M>,
  kept: KeptMessage,
  request: PartitionRequest,
): Promise<M> {
  if ("message" in kept) return packingOf(from)?.unpack(kept.message) ?? (kept.message as M);
  const after = kept.after || undefined;
  const batch = await from.read({ ...request, after, limit: 1, waitMs: 0 });
  const entry = "lost" in batch ? undefined : batch.entries[0];
  if (entry?.id !== kept.id) throw new Error(`the broker no longer has the message ${kept.id}`);
  return entry.message;
}

function packingOf<M>(from: SourceAdapter<M>): Packing<M, Value> | undefined {
  return (from as { readonly [packingMember]?: Packing<M, Value> })[packingMember];
}

/** Whether a message would come back unchanged. A `Buffer`, for example, would not. */
function isKeptAsItIs(message: unknown): message is Value {
  try {
    const bytes = encodeValue(checkValue(message, "message", bounds));
    return bytes.length <= keptBytesMax && isDeepStrictEqual(decodeValue(bytes), message);
  } catch {
    return false;
  }
}
