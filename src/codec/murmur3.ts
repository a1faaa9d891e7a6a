/**
 * MurmurHash3_x86_32 (Austin Appleby, public domain): it determines the partition of a key, so its
 * results are part of the protocol. Not cryptographic.
 */
import { textEncoder } from "./utf8.ts";

/**
 * Returns the MurmurHash3 of `input` as an unsigned 32-bit integer. Strings are hashed as UTF-8.
 */
export function murmur3(input: string | Uint8Array, seed: number): number {
  return typeof input === "string" ? hashString(input, seed) : hashBytes(input, seed);
}

/** `murmur3` of `first`, a NUL and `second`, without building that string. */
export function murmur3Pair(first: string, second: string, seed: number): number {
  const split = first.length;
  const length = split + 1 + second.length;
  const blocks = length & ~3;
  let hash = seed | 0;
  let seen = 0;
  for (let at = 0; at < blocks; at += 4) {
    const a = unitAt(first, second, split, at);
    const b = unitAt(first, second, split, at + 1);
    const c = unitAt(first, second, split, at + 2);
    const d = unitAt(first, second, split, at + 3);
    seen |= a | b | c | d;
    hash = stir(hash, scramble(a | (b << 8) | (c << 16) | (d << 24)));
  }
  let tail = 0;
  for (let at = length - 1; at >= blocks; at -= 1) {
    const unit = unitAt(first, second, split, at);
    seen |= unit;
    tail = (tail << 8) | unit;
  }
  // Outside ASCII, characters and bytes differ.
  if (seen > 0x7f) return murmur3(`${first}\0${second}`, seed);
  return finish(hash ^ scramble(tail), length);
}

function unitAt(first: string, second: string, split: number, at: number): number {
  if (at > split) return second.charCodeAt(at - split - 1);
  return at === split ? 0 : first.charCodeAt(at);
}

/**
 * Hashes the UTF-8 bytes of a string. ASCII text needs no encoding, so it is hashed without a copy.
 */
function hashString(text: string, seed: number): number {
  const length = text.length;
  let hash = seed | 0;
  let block = 0;
  for (let at = 0; at < length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit > 0x7f) return hashBytes(textEncoder.encode(text), seed);
    block |= unit << (8 * (at & 3));
    if ((at & 3) < 3) continue;
    hash = stir(hash, scramble(block));
    block = 0;
  }
  return finish(hash ^ scramble(block), length);
}

function hashBytes(bytes: Uint8Array, seed: number): number {
  const length = bytes.length;
  const blocks = length & ~3;
  let hash = seed | 0;
  for (let at = 0; at < blocks; at += 4) {
    const low = bytes[at]! | (bytes[at + 1]! << 8);
    hash = stir(hash, scramble(low | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)));
  }
  let tail = 0;
  for (let at = length - 1; at >= blocks; at -= 1) tail = (tail << 8) | bytes[at]!;
  return finish(hash ^ scramble(tail), length);
}

/** From this many bytes on, reading whole blocks is worth creating a view. */
const viewBytesMin = 128;

/** `murmur3` of the same bytes with two seeds, in one pass. */
export function murmur3Twice(bytes: Uint8Array, seedA: number, seedB: number): [number, number] {
  const { length } = bytes;
  const view =
    length < viewBytesMin ? undefined : new DataView(bytes.buffer, bytes.byteOffset, length);
  const blocks = length & ~3;
  let a = seedA | 0;
  let b = seedB | 0;
  for (let at = 0; at < blocks; at += 4) {
    const block = scramble(
      view?.getInt32(at, true) ??
        bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24),
    );
    a = stir(a, block);
    b = stir(b, block);
  }
  let tail = 0;
  for (let at = length - 1; at >= blocks; at -= 1) tail = (tail << 8) | bytes[at]!;
  const last = scramble(tail);
  return [finish(a ^ last, length), finish(b ^ last, length)];
}

/** The first half of a round. It does not depend on the seed, so several hashes can share it. */
export function scramble(block: number): number {
  const product = Math.imul(block, 0xcc9e2d51);
  return Math.imul((product << 15) | (product >>> 17), 0x1b873593);
}

/** The second half of a round, for a block that `scramble` has returned. */
export function stir(hash: number, scrambled: number): number {
  const mixed = hash ^ scrambled;
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}

/** One whole round. */
export function mix(hash: number, block: number): number {
  return stir(hash, scramble(block));
}

/** The finalizer (`fmix32`): each input bit affects all output bits. */
export function finish(hash: number, length: number): number {
  let mixed = hash ^ length;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
