/**
 * An async iterator over a changing value: a slow reader gets the newest value, never a backlog.
 * Holds one value at most, unless it is given room for more.
 */
import { isError } from "../model/any-realm.ts";

/** The bytes charged for each unread value in addition to its own size. */
const overheadBytes = 256;

export class LatestValue<T> implements AsyncIterableIterator<T> {
  readonly #stop: () => void;
  readonly #readers: {
    readonly resolve: (result: IteratorResult<T>) => void;
    readonly reject: (error: unknown) => void;
  }[] = [];
  readonly #roomBytes: number;
  /** The values not read yet, oldest first. */
  readonly #unread: { readonly value: T; readonly bytes: number }[] = [];
  #unreadBytes = 0;
  /** An unread value that is older than the others, and that they do not displace. */
  #lasting: { readonly value: T } | undefined;
  #failure: { readonly error: unknown } | undefined;
  #isOver = false;

  /**
   * @param stop called once, when the reader leaves or the source ends
   * @param roomBytes the buffer size for unread values; the newest is always kept
   */
  constructor(stop: () => void, roomBytes = 0) {
    this.#stop = stop;
    this.#roomBytes = roomBytes;
  }

  /** Delivers or buffers a value, and drops the oldest unread ones if the buffer is full. */
  push(value: T, bytes = 0): void {
    if (this.#isOver) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      reader.resolve({ value, done: false });
      return;
    }
    this.#unread.push({ value, bytes: bytes + overheadBytes });
    this.#unreadBytes += bytes + overheadBytes;
    while (this.#unread.length > 1 && this.#unreadBytes > this.#roomBytes) this.#takeOldest();
  }

  /** Delivers a value in place of all unread ones. Only another such value can displace it. */
  pushLasting(value: T): void {
    this.dropUnread();
    if (this.#readers.length > 0) this.push(value);
    else this.#lasting = { value };
  }

  dropUnread(): void {
    this.#lasting = undefined;
    this.#unread.length = 0;
    this.#unreadBytes = 0;
  }

  #takeOldest(): T {
    const { value, bytes } = this.#unread.shift()!;
    this.#unreadBytes -= bytes;
    return value;
  }

  /** Ends the iteration. Unread values are still delivered, followed by the error, if any. */
  end(failure?: { readonly error: unknown }): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const first = failure === undefined ? undefined : this.#readers.shift();
    if (first !== undefined && failure !== undefined) first.reject(failure.error);
    else this.#failure = failure;
    for (const reader of this.#readers.splice(0)) reader.resolve({ value: undefined, done: true });
    this.#stop();
  }

  next(): Promise<IteratorResult<T>> {
    const lasting = this.#lasting;
    this.#lasting = undefined;
    if (lasting !== undefined) return Promise.resolve({ value: lasting.value, done: false });
    if (this.#unread.length > 0) return Promise.resolve({ value: this.#takeOldest(), done: false });
    const failure = this.#failure;
    if (failure !== undefined) {
      this.#failure = undefined;
      return rejected(failure.error);
    }
    if (this.#isOver) return Promise.resolve({ value: undefined, done: true });
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  return(): Promise<IteratorResult<T>> {
    this.dropUnread();
    this.end();
    this.#failure = undefined;
    return Promise.resolve({ value: undefined, done: true });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

async function rejected(error: unknown): Promise<never> {
  return await Promise.reject(isError(error) ? error : new Error(String(error)));
}
