/** Gathers what a restore must know about the whole backup before it writes any key. */
import { isLastingName } from "../../model/call-metadata.ts";

/**
 * The fields of a backup line that list caller ids: `sends` for the key's pending outgoing calls,
 * and `receipts` for those that it has received.
 */
interface Notes {
  readonly sends?: unknown;
  readonly receipts?: unknown;
}

export class RestorePlan {
  /**
   * The number of the first backup line marked `active`, if any. Such keys are restored in two
   * passes.
   */
  firstActive: number | undefined;
  /** The number of lines that hold deployed code. */
  codeCount = 0;
  /** The line that says which of that code runs, if there is one. */
  history: { readonly number: number; readonly text: string } | undefined;
  /** The caller ids of the outgoing calls that were still pending when the backup was taken. */
  readonly #sends = new Set<unknown>();

  /** Adds a line of the backup to the plan. Lines must be passed in order. */
  note(number: number, text: string): void {
    if (isCode(text)) this.codeCount += 1;
    if (isCode(text) && text.includes('"key":"{code}history"')) this.history = { number, text };
    if (!isActive(text)) return;
    this.firstActive ??= number;
    if (!text.includes('"sends":')) return;
    const sends = notesOf(text)?.sends;
    if (Array.isArray(sends)) for (const caller of sends) this.#sends.add(caller);
  }

  /**
   * Returns a backup line without the receipts (deduplication records) of sends that have finished.
   * After the restore, no sender would ever clear those receipts. Those of the calls that background
   * handlers make begin with a tab, and are listed only while they are needed.
   */
  trimmed(text: string): string {
    if (!text.includes('"receipts":')) return text;
    const line = notesOf(text);
    if (!Array.isArray(line?.receipts)) return text;
    const receipts = line.receipts.filter(
      (caller) => this.#sends.has(caller) || isLastingName(String(caller)),
    );
    return JSON.stringify({ ...line, receipts });
  }
}

/**
 * Parses a backup line, or returns `undefined` if it is damaged. The node reports what is wrong
 * with such a line.
 */
function notesOf(text: string): Notes | undefined {
  try {
    return JSON.parse(text) as Notes;
  } catch {
    return undefined;
  }
}

/**
 * Whether a line is marked active, so that a restore reserves its key first and fills it in a
 * second pass. A text search is safe, because quotes inside strings are escaped.
 */
export function isActive(text: string): boolean {
  return text.includes('"active":true');
}

export function isCode(text: string): boolean {
  return text.includes('"function":"latticework.code"');
}
