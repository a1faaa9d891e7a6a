/** Counts keys for a report, which names only the first few. */
import { printable } from "../../views/wording.ts";

export interface KeyTally {
  readonly count: number;
  readonly keys: readonly string[];
}

const namedMax = 20;

/** Adds a key, unless it is named already: a resumed export may meet its last keys again. */
export function withKey(tally: KeyTally | undefined, name: string): KeyTally {
  const { count, keys } = tally ?? { count: 0, keys: [] };
  if (keys.includes(name)) return { count, keys };
  return { count: count + 1, keys: keys.length < namedMax ? [...keys, name] : keys };
}

export function namesIn({ count, keys }: KeyTally, most = namedMax): string {
  const shown = keys.slice(0, most);
  return printable(shown.join(", ")) + (count > shown.length ? " …" : "");
}
