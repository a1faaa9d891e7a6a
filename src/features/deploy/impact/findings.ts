/** Adds up findings about keys, and keeps a few examples of each. */
import type { Finding, KeyExample } from "../../../model/deploy-impact.ts";

const examplesMax = 3;
/** The most findings of one type that are told apart. The names of columns may come from the data. */
const detailsMax = 32;

/** What a finding is about, whichever keys it is true of. */
export type Subject = Pick<Finding, "type" | "detail" | "isKnown">;

export class Findings {
  readonly #all = new Map<string, Finding>();

  get list(): readonly Finding[] {
    return [...this.#all.values()];
  }

  /** Counts one key. `example` is called only while examples are wanted. */
  note({ type, detail, isKnown }: Subject, example?: () => KeyExample): void {
    const subject = { type, detail, ...(isKnown === true && { isKnown }) };
    const isFull = this.#all.get(idOf(subject))?.examples.length === examplesMax;
    const examples = isFull || example === undefined ? [] : [example()];
    this.add({ ...subject, keyCount: 1, examples });
  }

  add(finding: Finding): void {
    const earlier = this.#all.get(idOf(finding));
    const isAlike = ({ type, isKnown }: Finding): boolean =>
      type === finding.type && isKnown === finding.isKnown;
    if (earlier === undefined && this.list.filter(isAlike).length === detailsMax) return;
    this.#all.set(idOf(finding), {
      ...finding,
      keyCount: (earlier?.keyCount ?? 0) + finding.keyCount,
      examples: [...(earlier?.examples ?? []), ...finding.examples].slice(0, examplesMax),
    });
  }
}

export function idOf({ type, detail, isKnown = false }: Subject): string {
  return `${type} ${isKnown} ${detail}`;
}
