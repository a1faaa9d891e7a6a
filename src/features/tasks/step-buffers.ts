/**
 * Keeps the `Buffer`s in a step's result, which are encoded like any other `Uint8Array`. The step's
 * record lists their positions among all byte arrays of the result, counted depth first with sorted
 * keys.
 */
import { setProperty, type Value } from "../../model/value.ts";

/** Returns the positions of the `Buffer`s in a valid result. */
export function buffersIn(result: unknown): number[] {
  if (typeof result !== "object") return [];
  const positions: number[] = [];
  let position = 0;
  visitBytes({ result }, (bytes) => {
    if (Buffer.isBuffer(bytes)) positions.push(position);
    position += 1;
  });
  return positions;
}

/** Turns the byte arrays at these positions of a freshly decoded result into `Buffer`s, in place. */
export function withBuffers(result: unknown, positions?: readonly number[]): unknown {
  if (positions === undefined) return result;
  const root = { result };
  const wanted = new Set(positions);
  let position = 0;
  visitBytes(root, (bytes, parent, key) => {
    if (wanted.has(position)) setProperty(parent, key, Buffer.copyBytesFrom(bytes));
    position += 1;
  });
  return root.result;
}

type Visit = (bytes: Uint8Array, parent: Record<string, Value>, key: string) => void;

function visitBytes(container: object, visit: Visit): void {
  const parent = container as Record<string, Value>;
  for (const key of Array.isArray(container) ? container.keys() : Object.keys(container).sort()) {
    const item = parent[key];
    if (ArrayBuffer.isView(item)) visit(item, parent, String(key));
    else if (typeof item === "object" && item !== null) visitBytes(item, visit);
  }
}
