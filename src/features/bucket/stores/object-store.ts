/**
 * The port to the objects under one prefix of a bucket. Keys are relative to that prefix, and
 * consist of ASCII letters, digits and `-._/`.
 *
 * Each method makes one attempt, and ends in bounded time. It rejects only with a `LatticeError`:
 * `unavailable` if another attempt may succeed, and any other code if the operator has to act. A
 * write that was rejected as `unavailable` may still take effect, even later.
 */
export interface ObjectStore {
  /** Names the prefix in messages. It contains no credentials. */
  readonly url: string;
  /** Reads an object, or the part of `range` that it has. Returns `undefined` if it is missing. */
  get(key: string, range?: ByteRange): Promise<StoredObject | undefined>;
  /** Writes an object atomically and durably. */
  put(key: string, bytes: Uint8Array): Promise<void>;
  /**
   * Writes an object only if its current version is `expected`, where `undefined` means that it is
   * missing. Returns the new version, or `undefined` if the condition was not met. Some stores,
   * such as older MinIO, create a missing object whatever version is expected.
   */
  swap(key: string, bytes: Uint8Array, expected: string | undefined): Promise<string | undefined>;
  /**
   * Lists up to `listedMax` keys directly in a folder such as `data/`, in ascending order. The
   * result is empty only if there are no more.
   * @param after lists only the keys that sort after this one, which need not exist
   */
  list(folder: string, after?: string): Promise<readonly string[]>;
  /** Deletes an object, if it exists. */
  delete(key: string): Promise<void>;
  /** Aborts the requests that are under way. */
  close(): void;
}

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

export interface StoredObject {
  readonly bytes: Uint8Array;
  /** Changes whenever the object's contents do. */
  readonly version: string;
}

export const listedMax = 1_000;
