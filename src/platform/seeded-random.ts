/**
 * A small, fast, repeatable random number generator: sfc32 ("small fast counter", Chris
 * Doty-Humphrey, PractRand 0.94; passes its full battery, period at least 2^32, about 2^127 on
 * average), its 128 bits of state filled from the seed by splitmix32 (the 32-bit finaliser of
 * MurmurHash3 over a Weyl sequence, after Steele, Lea and Flood, OOPSLA 2014). Not for secrets.
 *
 * The simulator seeds it with the number that names a run; the real platforms seed it from the
 * operating system, because a draw from `crypto` costs twenty times as much as one from here.
 */
import type { Random } from "../model/random.ts";

const two32 = 0x1_0000_0000;
const goldenGamma = 0x9e3779b9;
/**
 * How many random numbers a new generator discards, so that similar seeds give unrelated sequences.
 */
const warmUpCount = 12;

/** The initial state of the random number generator: four 32-bit words. */
export type RandomState = readonly [number, number, number, number];

/**
 * Creates a deterministic random number generator. The same seed and label always give the same
 * sequence; different labels give independent sequences.
 */
export function seededRandom(seed: number, label = ""): Random {
  let word = mix((seed | 0) + mix(Math.floor(seed / two32) + goldenGamma));
  for (let i = 0; i < label.length; i++) {
    word = mix(word + goldenGamma + label.charCodeAt(i));
  }
  const next = (): number => mix((word = (word + goldenGamma) | 0));
  return randomFrom([next(), next(), next(), next()]);
}

/** Creates a generator of uniform numbers in [0, 1), with 53 random bits each. */
export function randomFrom(state: RandomState): Random {
  let [a, b, c, counter] = state;
  const next = (): number => {
    const sum = (((a + b) | 0) + counter) | 0;
    counter = (counter + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + sum) | 0;
    return sum >>> 0;
  };
  for (let i = 0; i < warmUpCount; i++) next();
  return () => ((next() >>> 5) * 0x400_0000 + (next() >>> 6)) / 0x20_0000_0000_0000;
}

function mix(value: number): number {
  let word = value | 0;
  word = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2ae35);
  return (word ^ (word >>> 16)) | 0;
}
