/** From this length, comparing four bytes at a time is worth creating two views. */
const manyBytes = 256;

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  let index = 0;
  if (a.length >= manyBytes) {
    const left = new DataView(a.buffer, a.byteOffset, a.length);
    const right = new DataView(b.buffer, b.byteOffset, b.length);
    const last = a.length - 4;
    while (index <= last && left.getInt32(index, true) === right.getInt32(index, true)) index += 4;
  }
  for (; index < a.length; index += 1) {
    if (a[index] !== b[index]) return false;
  }
  return true;
}
