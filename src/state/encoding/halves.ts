/**
 * Times, writer ids and digests are whole numbers of up to 53 bits. V8 stores such a number in a
 * separate heap object: 24 bytes, and one more memory access. Numbers that every entity has are
 * therefore stored as two halves, which are small enough to be stored in the field itself.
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
