/** Tells whether two nodes run the same code for a function, which during a deploy they may not. */
import { hash53 } from "../../../codec/hash53.ts";
import { fingerprintOf } from "../../../runtime/registry/fingerprint.ts";
import type { RegisteredFunction, Registry } from "../../../runtime/registry/registry.ts";
import { indexNamesOf, wordNamesOf } from "../indexed-values.ts";

export class CodeIds {
  readonly #registry: Registry;
  readonly #known = new WeakMap<RegisteredFunction, string>();

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Returns "" if this node lacks the function. */
  of(functionName: string): string {
    if (!this.#registry.has(functionName)) return "";
    const registered = this.#registry.find(functionName);
    let id = this.#known.get(registered);
    if (id === undefined) {
      const sources = ["", "[index]"].map((operation) =>
        fingerprintOf(this.#registry, { functionName, operation }),
      );
      const parts = [sources, indexNamesOf(registered), wordNamesOf(registered), registered.shape];
      this.#known.set(registered, (id = hash53(JSON.stringify(parts)).toString(36)));
    }
    // The time of a deploy also covers helpers and constants.
    const { releasedAt } = this.#registry;
    return releasedAt === undefined ? id : `${id}@${releasedAt}`;
  }
}
