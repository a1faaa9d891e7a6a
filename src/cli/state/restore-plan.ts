/** What a restore has to know of a whole cut before it writes any of its lines. */

/** Of a line of the backup. */
interface Notes {
  readonly sends?: unknown;
  readonly receipts?: unknown;
}

export class RestorePlan {
  /** The number of the first line whose key is active, if there is any. */
  firstActive: number | undefined;
  /** Lines that hold deployed code. */
  codeCount = 0;
  /** The callers under whose names sends will be delivered. */
  readonly #sends = new Set<unknown>();

  /** Takes note of each line, in their order. */
  note(number: number, text: string): void {
    if (isCode(text)) this.codeCount += 1;
    if (!isActive(text)) return;
    this.firstActive ??= number;
    if (!text.includes('"sends":')) return;
    const sends = notesOf(text)?.sends;
    if (Array.isArray(sends)) for (const caller of sends) this.#sends.add(caller);
  }

  /** A line without the receipts of sends that are over, which nobody would ever tell it to forget. */
  trimmed(text: string): string {
    if (!text.includes('"receipts":')) return text;
    const line = notesOf(text);
    if (!Array.isArray(line?.receipts)) return text;
    const receipts = line.receipts.filter((caller) => this.#sends.has(caller));
    return JSON.stringify({ ...line, receipts });
  }
}

/** A damaged line has no notes. It is sent as it is, and the node says what is wrong with it. */
function notesOf(text: string): Notes | undefined {
  try {
    return JSON.parse(text) as Notes;
  } catch {
    return undefined;
  }
}

/** Whether a line's key is only reserved in the first pass. Inside a string the quotes would be escaped. */
export function isActive(text: string): boolean {
  return text.includes('"active":true');
}

export function isCode(text: string): boolean {
  return text.includes('"function":"latticework.code"');
}
