/**
 * The divisor that splits a 53-bit integer (a time, writer id or digest) into high and low halves.
 * V8 stores a 53-bit integer as a heap object, which costs 24 bytes and an extra memory access. The
 * halves are small enough to be stored inline, so they are used for the numbers that every entity
 * has.
 */
const lowRange = 2 ** 32;

/** The upper 21 bits of a 53-bit integer. */
export function highHalf(value: number): number {
  return (value / lowRange) | 0;
}

/** The lower 32 bits, as a signed number, which V8 stores inline. */
export function lowHalf(value: number): number {
  return value | 0;
}

export function joinHalves(high: number, low: number): number {
  return high * lowRange + (low >>> 0);
}
