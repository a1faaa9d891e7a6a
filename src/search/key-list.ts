/** The keys of one function in one partition, in order. It shares the names, so a key takes 8 bytes. */
import type { EntityName } from "../model/ids.ts";
import { bisect, compareTexts } from "./order.ts";
import type { Page } from "./page.ts";
import type { KeysQuery } from "./query.ts";

export class KeyList {
  /** `function/` */
  readonly #start: string;
  readonly #names: EntityName[] = [];

  /** @param names of all functions */
  constructor(functionName: string, names: Iterable<EntityName>) {
    this.#start = `${functionName}/`;
    for (const name of names) if (name.startsWith(this.#start)) this.#names.push(name);
    this.#names.sort(compareTexts);
  }

  /** An entity of this function has changed, which may be new. */
  add(name: EntityName): void {
    const at = bisect(this.#names, (other) => compareTexts(other, name) >= 0);
    if (this.#names[at] !== name) this.#names.splice(at, 0, name);
  }

  /** @param exists whether it has state that anybody sees */
  page(
    { prefix, after }: KeysQuery,
    most: number,
    exists: (name: EntityName) => boolean,
  ): Page<string> {
    const names = this.#names;
    const [start, last] = [this.#start + prefix, this.#start + after];
    const items: string[] = [];
    let at = bisect(
      names,
      (name) => compareTexts(name, last) > 0 && compareTexts(name, start) >= 0,
    );
    for (; at < names.length && names[at]!.startsWith(start); at++) {
      if (items.length === most) return { items, hasMore: true };
      if (exists(names[at]!)) items.push(names[at]!.slice(this.#start.length));
    }
    return { items, hasMore: false };
  }
}
