/** What a restore has to know of a whole cut before it writes any of its lines. */

/** Of a line of the backup. */
interface Notes {
  readonly sends?: readonly string[];
  readonly receipts?: readonly string[];
}

export class RestorePlan {
  /** The first line whose key is active, if there is any. */
  first: { readonly number: number; readonly text: string } | undefined;
  /** Lines that hold deployed code. */
  codeCount = 0;
  /** The callers under whose names sends will be delivered. */
  readonly #sends = new Set<string>();

  /** Takes note of each line, in their order. */
  note(number: number, text: string): void {
    if (isCode(text)) this.codeCount += 1;
    if (!isActive(text)) return;
    this.first ??= { number, text };
    if (!text.includes('"sends":')) return;
    for (const caller of (JSON.parse(text) as Notes).sends ?? []) this.#sends.add(caller);
  }

  /** A line without the receipts of sends that are over, which nobody would ever tell it to forget. */
  trimmed(text: string): string {
    if (!text.includes('"receipts":')) return text;
    const line = JSON.parse(text) as Notes;
    const receipts = line.receipts?.filter((caller) => this.#sends.has(caller));
    return JSON.stringify({ ...line, receipts });
  }
}

/** Whether a line's key is only reserved in the first pass. Inside a string the quotes would be escaped. */
export function isActive(text: string): boolean {
  return text.includes('"active":true');
}

export function isCode(text: string): boolean {
  return text.includes('"function":"latticework.code"');
}
