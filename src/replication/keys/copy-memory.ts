/** How many entities a copy holds in each form, and their sizes. */
export interface CopyMemory {
  readonly awakeKeys: number;
  /** The estimated heap that the awake entities take. */
  readonly awakeBytes: number;
  readonly packedKeys: number;
  readonly packedBytes: number;
  /** The part of `packedBytes` that leaves memory once the log is synced. */
  readonly evictingBytes: number;
  /** The part of `packedBytes` that is commits on images in the log. Only folding frees it. */
  readonly changeBytes: number;
  readonly coldKeys: number;
  /** The size of the cold entities' images in the log. */
  readonly coldBytes: number;
  /** The estimated memory of names, summaries and places, which eviction does not free. */
  readonly indexBytes: number;
}

export const noMemory: CopyMemory = {
  awakeKeys: 0,
  awakeBytes: 0,
  packedKeys: 0,
  packedBytes: 0,
  evictingBytes: 0,
  changeBytes: 0,
  coldKeys: 0,
  coldBytes: 0,
  indexBytes: 0,
};
