/** Adds up findings about keys, and keeps a few examples of each. */
import type { Finding, FindingType, KeyExample } from "../../../model/deploy-impact.ts";
import { splitEntityName } from "../../../model/ids.ts";
import type { Entity } from "../../../state/entity.ts";
import { contradictionsIn, type TypedPlace } from "../../../state/initial-types.ts";

const examplesMax = 3;

export class Findings {
  readonly #all = new Map<string, Finding>();

  get list(): readonly Finding[] {
    return [...this.#all.values()];
  }

  /** Counts one key. `example` is called only while examples are wanted. */
  note(type: FindingType, detail: string, example?: () => KeyExample): void {
    const isFull = this.#all.get(`${type} ${detail}`)?.examples.length === examplesMax;
    const examples = isFull || example === undefined ? [] : [example()];
    this.add({ type, detail, keyCount: 1, examples });
  }

  /** Counts a key for each way in which its values contradict the types of these places. */
  noteTypes(entity: Entity, places: readonly TypedPlace[]): void {
    for (const detail of contradictionsIn(entity, places))
      this.note("mistyped", detail, () => ({ key: splitEntityName(entity.name).key }));
  }

  add({ type, detail, keyCount, examples }: Finding): void {
    const known = this.#all.get(`${type} ${detail}`);
    this.#all.set(`${type} ${detail}`, {
      type,
      detail,
      keyCount: (known?.keyCount ?? 0) + keyCount,
      examples: [...(known?.examples ?? []), ...examples].slice(0, examplesMax),
    });
  }
}
