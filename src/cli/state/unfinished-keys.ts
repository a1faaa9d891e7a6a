/** Collects the keys that an export or backup leaves out, because they are only partly written. */
import { unfinishedAdvice } from "../../views/failure-rows.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import type { Terminal } from "../terminal.ts";
import { keysOf } from "./copy-out.ts";
import { namesIn, withKey, type KeyTally } from "./key-tally.ts";
import { nameIn } from "./read-cluster.ts";

/** The field of results and manifests that lists them. It is absent if there are none. */
export interface LeftOut {
  readonly unfinished?: KeyTally;
}

/** The end of the line that a node sends in place of such a key. */
const ending = ',"unfinished":true}\n';

export class UnfinishedKeys {
  #tally: KeyTally | undefined;

  /** @param earlier what the earlier runs of a resumed export have left out */
  constructor(earlier: LeftOut = {}) {
    this.#tally = earlier.unfinished;
  }

  get leftOut(): LeftOut {
    return this.#tally === undefined ? {} : { unfinished: this.#tally };
  }

  /** Notes the unfinished keys among complete lines, and returns the other lines. */
  filter(lines: Buffer): Buffer {
    const kept: Buffer[] = [];
    let from = 0;
    for (let at = lines.indexOf(ending); at >= 0; at = lines.indexOf(ending, from)) {
      const start = lines.lastIndexOf("\n", at) + 1;
      kept.push(lines.subarray(from, start));
      from = at + ending.length;
      this.#tally = withKey(this.#tally, nameIn(lines.toString("utf8", start, from)));
    }
    return from === 0 ? lines : Buffer.concat([...kept, lines.subarray(from)]);
  }
}

/** Names the keys that were left out, and returns the exit code, which tells scripts of them. */
export function tellLeftOut({ unfinished }: LeftOut, terminal: Terminal): ExitCode {
  if (unfinished === undefined) return exitCodes.ok;
  terminal.comment(
    `${terminal.paint("red", "✖")} ${keysOf(unfinished.count)} left out as only partly written: ${namesIn(unfinished)}\n  ${unfinishedAdvice}`,
  );
  return exitCodes.failed;
}
