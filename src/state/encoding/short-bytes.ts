/**
 * The maximum length of a byte string that can be packed into two small integers. Most call results
 * are a number, a boolean or empty. Packed, they need no object, so overwriting them on every call
 * creates no garbage.
 */
export const shortBytesMax = 7;

/** Packs the length and the first three bytes of a short byte string into one integer. */
export function shortHead(bytes: Uint8Array): number {
  return (bytes.length << 24) | packed(bytes, 0, 3);
}

/** Packs the fourth to seventh bytes of a short byte string into one integer. */
export function shortTail(bytes: Uint8Array): number {
  return packed(bytes, 3, shortBytesMax);
}

export function bytesOfShort(head: number, tail: number): Uint8Array {
  const bytes = new Uint8Array(head >>> 24);
  for (let at = 0; at < bytes.length; at += 1) {
    bytes[at] = at < 3 ? head >>> (16 - 8 * at) : tail >>> (24 - 8 * (at - 3));
  }
  return bytes;
}

function packed(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = start; at < end; at += 1)
    value = (value << 8) | (at < bytes.length ? bytes[at]! : 0);
  return value;
}
