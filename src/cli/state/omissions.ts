/** Collects and reports what hangs on the exported keys, but has no place in an export. */
import { printable } from "../../views/wording.ts";
import type { Terminal } from "../terminal.ts";
import { keysOf } from "./copy-out.ts";
import { namesIn, withKey, type KeyTally } from "./key-tally.ts";
import { nameIn } from "./read-cluster.ts";

/** The field of results that lists the keys for each kind of omission. It is absent if there are none. */
export interface Omitted {
  readonly omitted?: Readonly<Record<string, KeyTally>>;
}

/** How a node begins a line that lacks something. A line that ends after its name has no state. */
const opening = '{"omits":';
const head = /^\{"omits":(\[[^\]]*\]),(?=("function":"[^"]*","key":"(?:[^"\\]|\\.)*")(.))/;
/** More than the kinds and the longest name take, with escapes. */
const headBytesMax = 8 * 1024;
const lineEnd = 0x0a;

export class Omissions {
  readonly #tallies: Record<string, KeyTally>;

  /** @param earlier what the earlier runs of a resumed export have left out */
  constructor(earlier: Omitted = {}) {
    this.#tallies = { ...earlier.omitted };
  }

  get found(): Omitted {
    return Object.keys(this.#tallies).length === 0 ? {} : { omitted: { ...this.#tallies } };
  }

  /** Notes the omissions that complete lines name, and returns the lines as an export has them. */
  filter(lines: Buffer): Buffer {
    const kept: Buffer[] = [];
    let from = 0;
    for (let at = lines.indexOf(opening); at >= 0; at = lines.indexOf(opening, at + 1)) {
      // A key's state may contain the same text.
      if (at > 0 && lines[at - 1] !== lineEnd) continue;
      const end = lines.indexOf(lineEnd, at) + 1;
      const text = lines.toString("utf8", at, Math.min(end, at + headBytesMax));
      const [remark, kinds, properties, next] = head.exec(text)!;
      const name = nameIn(`{${properties!}}`);
      for (const kind of JSON.parse(kinds!) as string[])
        this.#tallies[kind] = withKey(this.#tallies[kind], name);
      const hasState = next === ",";
      kept.push(lines.subarray(from, hasState ? at + 1 : at));
      from = hasState ? at + remark.length : end;
    }
    return from === 0 ? lines : Buffer.concat([...kept, lines.subarray(from)]);
  }
}

const waitAdvice = "Before a move, let them finish and export again.";
const resolveAdvice = "Before a move, resolve them: latticework failed";
/** What the export lacks, and what to do about it, for each kind that the nodes name. */
const wordings: Readonly<Record<string, readonly [what: string, advice: string]>> = {
  sends: ["the pending sends", waitAdvice],
  events: ["the undelivered events", waitAdvice],
  tasks: ["the running tasks", waitAdvice],
  transactions: ["the changes by open transactions", waitAdvice],
  onExpire: ["the pending onExpire calls", waitAdvice],
  failedSends: ["the failed sends", resolveAdvice],
  failedTasks: ["the failed tasks", resolveAdvice],
  subscriptions: ["the subscriptions", "After an import, these keys must call ctx.follow again."],
};
const namesShown = 5;

export function tellOmitted({ omitted = {} }: Omitted, terminal: Terminal): void {
  for (const [kind, tally] of Object.entries(omitted)) {
    const [what, advice] = wordings[kind] ?? [`the ${printable(kind)}`, "A backup has them."];
    const text =
      kind === "code"
        ? "The export lacks the deployed code. Deploy it to the other cluster before you import."
        : `The export lacks ${what} of ${keysOf(tally.count)}: ${namesIn(tally, namesShown)}\n  ${advice}`;
    terminal.caveat({ omitted: { [kind]: tally } }, text);
  }
}
