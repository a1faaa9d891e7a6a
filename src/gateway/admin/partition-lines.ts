/** Exports the keys of a partition that this node leads, as JSON Lines. */
import { entityName, splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { ReadOptions } from "../../features/backup/read-partition.ts";
import type { AnyEntry } from "../../features/backup/state-entry.ts";
import { marked } from "./format-mark.ts";
import { isLong, slicesOf } from "../../features/backup/lines/long-lines.ts";
import { lineOf } from "../../features/backup/lines/state-lines.ts";

export interface LineOptions extends Omit<ReadOptions, "skip" | "omit"> {
  /** Whether a partly written key gets a line that only names it, instead of failing the export. */
  readonly namesUnfinished?: boolean;
  /** Whether a line begins with `omits` if the export leaves out something that hangs on its key. */
  readonly namesOmissions?: boolean;
}

/**
 * Yields a partition's keys as JSON lines, in chunks that may end in the middle of a line.
 * @throws LatticeError as `readPartition` does
 */
export async function* partitionLines(
  node: LatticeNode,
  partition: PartitionId,
  { namesUnfinished = false, namesOmissions = false, ...options }: LineOptions,
): AsyncGenerator<string, void> {
  const { foundation } = node.parts;
  const omissions = new Omissions();
  let text = "";
  const skip = (name: EntityName): void => {
    const { functionName, key } = splitEntityName(name);
    text += `${JSON.stringify({ function: functionName, key, unfinished: true })}\n`;
  };
  const wanted = {
    ...options,
    ...(namesUnfinished && { skip }),
    ...(namesOmissions && { omit: omissions.add }),
  };
  for await (const entries of node.readPartition(partition, wanted)) {
    for (const entry of entries) {
      const mark = (part: string): string => ("image" in entry ? marked(part) : part);
      text += omissions.upTo(entry);
      if (isLong(entry)) {
        let from = 1;
        for await (const slice of slicesOf(entry, foundation.platform)) {
          yield text + mark(slice).slice(from);
          [text, from] = ["", 0];
        }
        text = "\n";
      } else text += `${mark(lineOf(entry)).slice(1)}\n`;
    }
    yield text + omissions.rest();
    text = "";
  }
}

/**
 * Puts what is left out of the keys of a batch among their lines. A reader resumes after the last name
 * that it has seen, so each key has only one line, and the lines stay in the order of their names.
 */
class Omissions {
  readonly #waiting = new Map<EntityName, readonly string[]>();

  readonly add = (name: EntityName, kinds: readonly string[]): void => {
    this.#waiting.set(name, kinds);
  };

  /** The lines of earlier keys that have no entry, and then the line of `entry` up to its first property. */
  upTo(entry: AnyEntry): string {
    if (this.#waiting.size === 0) return "{";
    const name = entityName(entry.function, entry.key);
    const earlier = this.rest(name);
    const kinds = this.#waiting.get(name);
    this.#waiting.delete(name);
    return kinds === undefined ? `${earlier}{` : `${earlier}{"omits":${JSON.stringify(kinds)},`;
  }

  /** The lines of the keys that have no entry, as far as their names sort before `end`. */
  rest(end?: EntityName): string {
    let text = "";
    for (const [name, omits] of this.#waiting) {
      if (end !== undefined && name >= end) break;
      const { functionName, key } = splitEntityName(name);
      text += `${JSON.stringify({ omits, function: functionName, key })}\n`;
      this.#waiting.delete(name);
    }
    return text;
  }
}
