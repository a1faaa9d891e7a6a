/**
 * The binary encoding of an outgoing call: its target and input, then a byte that says whether its
 * trace and principal follow, and whether it was parked before.
 */
import { emptyBytes, type ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { readTraceparent, writeTraceparent } from "../../codec/traceparent-bytes.ts";
import { traceparentLength } from "../../model/traceparent.ts";
import { malformed } from "./damage.ts";
import * as scalars from "./scalar-bytes.ts";
import type { SendRequest } from "../envelope/send.ts";

const parts = { trace: 1, principal: 2, wasParked: 4 } as const;
const allParts = 7;

export function writeRequest(writer: ByteWriter, request: SendRequest): void {
  const { principal } = request;
  const trace = request.trace?.length === traceparentLength ? request.trace : undefined;
  writer.string(request.functionName);
  writer.string(request.key);
  writer.string(request.operation);
  writer.bytes(request.input);
  writer.u8(
    (trace === undefined ? 0 : parts.trace) |
      (principal === undefined ? 0 : parts.principal) |
      (request.wasParked ? parts.wasParked : 0),
  );
  if (trace !== undefined) writeTraceparent(writer, trace);
  if (principal !== undefined) writer.string(principal);
}

/**
 * Small inputs share buffers, because allocating one costs more than decoding the rest of a send.
 * The buffers are small, because a send that is stuck keeps the whole of one alive.
 */
const shared = { bufferBytes: 1_024, inputBytesMax: 256 };
let buffer = new Uint8Array(0);
let usedBytes = 0;

function readInput(reader: ByteReader): Uint8Array {
  const length = reader.varint();
  if (length === 0) return emptyBytes;
  if (length > shared.inputBytesMax) return reader.raw(length).slice();
  if (usedBytes + length > buffer.length) {
    buffer = new Uint8Array(shared.bufferBytes);
    usedBytes = 0;
  }
  buffer.set(reader.raw(length), usedBytes);
  usedBytes += length;
  return buffer.subarray(usedBytes - length, usedBytes);
}

export function readRequest(reader: ByteReader): SendRequest {
  const functionName = scalars.readName(reader);
  const key = scalars.readString(reader);
  const operation = scalars.readName(reader);
  const input = readInput(reader);
  const present = reader.u8();
  if (present > allParts) malformed("has an unknown form of a sent call");
  const trace = (present & parts.trace) === 0 ? undefined : readTraceparent(reader);
  const principal = (present & parts.principal) === 0 ? undefined : scalars.readString(reader);
  const request = { functionName, key, operation, input, trace, principal };
  return (present & parts.wasParked) === 0 ? request : { ...request, wasParked: true };
}
