/**
 * Splits and reassembles oversized frames between nodes. When a key is restored or merged, its
 * whole state travels in one message, which can far exceed the frame size limit. Such a message is
 * sent as consecutive fragments. Each is a frame of its own, with a tag byte followed by data.
 */
import { concatBytes } from "../../codec/concat-bytes.ts";

/** The maximum size of a message that is sent in fragments. */
export const fragmentedBytesMax = 1024 ** 3;

const fragmentBytes = 1024 * 1024;
/**
 * The values of a fragment's first byte, which says whether more fragments follow. Ordinary frames
 * have their version in that byte.
 */
const tags = { more: 0xf0, last: 0xf1 };

/** What the codec of a link needs for fragments. It is passed in, so that clients do not carry it. */
export const fragmenting = { cut: fragmentsOf, assembly: () => new FragmentAssembly() };
export type Fragmenting = typeof fragmenting;

/** Cuts a frame into fragments, which must be sent with nothing in between. */
function fragmentsOf(frame: Uint8Array): Uint8Array[] {
  const fragments = [];
  for (let from = 0; from < frame.length; from += fragmentBytes) {
    const to = from + fragmentBytes;
    const tag = to < frame.length ? tags.more : tags.last;
    fragments.push(concatBytes([Uint8Array.of(tag), frame.subarray(from, to)]));
  }
  return fragments;
}

/** Joins the fragments that arrive on one connection. */
export class FragmentAssembly {
  #pieces: Uint8Array[] = [];
  /** The number of bytes received so far for the frame being reassembled. */
  byteCount = 0;

  /** Whether a frame is a fragment. */
  takes(frame: Uint8Array): boolean {
    return frame[0] === tags.more || frame[0] === tags.last;
  }

  /**
   * Adds a fragment. Returns the reassembled frame if this was its last fragment, otherwise
   * `undefined`.
   */
  add(fragment: Uint8Array): Uint8Array | undefined {
    this.#pieces.push(fragment.subarray(1));
    this.byteCount += fragment.length;
    if (fragment[0] === tags.more) return undefined;
    const frame = concatBytes(this.#pieces);
    this.#pieces = [];
    this.byteCount = 0;
    return frame;
  }
}
