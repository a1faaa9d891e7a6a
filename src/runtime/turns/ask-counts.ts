/** Counts the asks of handlers in one run, for their paths (`ask-path.ts`). */
import type { EntityName } from "../../model/ids.ts";
import type { AskPath } from "./ask-path.ts";

interface KeyCounts {
  made: number;
  failed: number;
  readonly byDigest: Map<string, number>;
}

export class AskCounts {
  readonly #parent: string;
  readonly #keys = new Map<EntityName, KeyCounts>();
  /** How many asks wait because they differ from those of an earlier run (`context/changed-ask.ts`). */
  changedCount = 0;

  constructor(parent: string) {
    this.#parent = parent;
  }

  add(key: EntityName, digest: string, position: string): AskPath {
    let counts = this.#keys.get(key);
    if (counts === undefined)
      this.#keys.set(key, (counts = { made: 0, failed: 0, byDigest: new Map() }));
    const repeat = (counts.byDigest.get(digest) ?? 0) + 1;
    counts.byDigest.set(digest, repeat);
    const ordinal = ++counts.made;
    const rank = ordinal - counts.failed;
    return { position, parent: this.#parent, digest, repeat, ordinal, rank };
  }

  addFailure(key: EntityName): void {
    this.#keys.get(key)!.failed += 1;
  }

  hasMade(key: EntityName, { digest, repeat }: Pick<AskPath, "digest" | "repeat">): boolean {
    return (this.#keys.get(key)?.byDigest.get(digest) ?? 0) >= repeat;
  }
}
