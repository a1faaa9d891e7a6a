/**
 * The memory of packed records: pages of equal size, addressed as one. An offset holds a page's number
 * and a position in that page. So growing copies one page at most, and old pages can be emptied
 * a few records at a time, while all other offsets stay valid.
 */
import { assert } from "../../model/assert.ts";
import { noBytes } from "../../model/empty.ts";

/** Only a partition's first page grows, because the allocator seldom finds a use for what that leaves behind. */
const pageBits = 16;
const pageBytes = 2 ** pageBits;
const inPage = pageBytes - 1;
/** Offsets are stored in 32 bits. */
const pageCountMax = 2 ** (32 - pageBits);

class Page {
  bytes: Uint8Array;
  view: DataView;
  usedBytes = 0;
  /** Whether the page is being emptied. */
  isRetired = false;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}

export class Arena {
  /** The memory that all pages take. */
  reservedBytes = 0;
  /** How much of it has been allocated. */
  usedBytes = 0;
  readonly #pages: (Page | undefined)[] = [];
  /** The number of the page that is being filled, or -1. */
  #open = -1;

  /** Returns the offset of so many zero bytes, which lie in one page. */
  allocate(size: number): number {
    if (this.#open < 0) this.#openPage(0);
    else if (this.#pages[this.#open]!.usedBytes + size > pageBytes) this.#openPage(pageBytes);
    const page = this.#pages[this.#open]!;
    const start = page.usedBytes;
    if (start + size > page.bytes.length) this.#resize(page, Math.ceil(1.5 * (start + size)));
    page.usedBytes += size;
    this.usedBytes += size;
    return this.#open * pageBytes + start;
  }

  /** Gives up the room that was reserved for more. */
  trim(): void {
    const page = this.#pages[this.#open];
    if (page && page.usedBytes < page.bytes.length) this.#resize(page, page.usedBytes);
  }

  /** Makes all present pages ready to be emptied, and reserves new room for what they still hold. */
  retire(liveBytes: number): void {
    for (const page of this.#pages) if (page !== undefined) page.isRetired = true;
    this.#openPage(liveBytes);
  }

  isRetired(offset: number): boolean {
    return this.#pageAt(offset).isRetired;
  }

  /** Frees the retired pages. */
  dropRetired(): void {
    for (const [number, page] of this.#pages.entries()) {
      if (page?.isRetired !== true) continue;
      this.reservedBytes -= page.bytes.length;
      this.usedBytes -= page.usedBytes;
      this.#pages[number] = undefined;
    }
  }

  /** A view that stays readable when its page grows or is freed. */
  subarray(offset: number, length: number): Uint8Array {
    const start = offset & inPage;
    return this.#pageAt(offset).bytes.subarray(start, start + length);
  }

  /** Passes a place in memory to a function that reads or writes a `DataView`. */
  withView<T>(offset: number, use: (view: DataView, start: number) => T): T {
    return use(this.#pageAt(offset).view, offset & inPage);
  }

  set(offset: number, bytes: Uint8Array): void {
    this.#pageAt(offset).bytes.set(bytes, offset & inPage);
  }

  getUint8(offset: number): number {
    return this.#pageAt(offset).bytes[offset & inPage]!;
  }

  setUint8(offset: number, value: number): void {
    this.#pageAt(offset).bytes[offset & inPage] = value;
  }

  getUint32(offset: number): number {
    return this.#pageAt(offset).view.getUint32(offset & inPage);
  }

  setUint32(offset: number, value: number): void {
    this.#pageAt(offset).view.setUint32(offset & inPage, value);
  }

  getFloat64(offset: number): number {
    return this.#pageAt(offset).view.getFloat64(offset & inPage);
  }

  setFloat64(offset: number, value: number): void {
    this.#pageAt(offset).view.setFloat64(offset & inPage, value);
  }

  #pageAt(offset: number): Page {
    return this.#pages[offset >>> pageBits]!;
  }

  #openPage(byteCount: number): void {
    const unused = this.#pages.indexOf(undefined);
    const number = unused < 0 ? this.#pages.length : unused;
    assert(number < pageCountMax, "the small packed keys of a partition take less than 4 GiB");
    const page = (this.#pages[number] = new Page(noBytes));
    this.#open = number;
    if (byteCount > 0) this.#resize(page, byteCount);
  }

  #resize(page: Page, byteCount: number): void {
    const bytes = new Uint8Array(Math.min(byteCount, pageBytes));
    bytes.set(page.bytes.subarray(0, page.usedBytes));
    this.reservedBytes += bytes.length - page.bytes.length;
    page.bytes = bytes;
    page.view = new DataView(bytes.buffer);
  }
}
