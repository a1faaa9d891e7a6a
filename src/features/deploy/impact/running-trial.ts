/**
 * Tries the running code on a key on which new code has a fault, because a deploy is refused only for
 * faults that it brings. Nothing runs until a question is asked.
 */
import { hasDocument } from "../../../definition/checks/shape.ts";
import type { Shape } from "../../../definition/kinds.ts";
import type { RegisteredFunction } from "../../../runtime/registry/registry.ts";
import type { Entity } from "../../../state/entity.ts";
import { fieldKeysOf } from "../../../state/fields-from-plain.ts";
import { tryMigration } from "../../migration/migration.ts";
import { computeValues } from "../../search/indexed-values.ts";
import type { Seen } from "./misfits.ts";

export class RunningTrial {
  /** Whether the running code has the processor now. It stays set if that code is interrupted. */
  isAtWork = false;
  readonly #copy: Entity;
  readonly #running: RegisteredFunction | undefined;
  #seen: Seen | "failed" | undefined;
  #trial: ReturnType<typeof tryMigration>;

  /** @param running is `undefined` if the function is new */
  constructor(copy: Entity, running: RegisteredFunction | undefined) {
    this.#copy = copy;
    this.#running = running;
  }

  /** The key after the running `migrate`, "failed" if that fails, or `undefined` if the function is new. */
  get seen(): Seen | "failed" | undefined {
    const running = this.#running;
    if (running === undefined || this.#seen !== undefined) return this.#seen;
    this.isAtWork = true;
    try {
      this.#trial = tryMigration(this.#copy, running);
      this.#seen = { entity: this.#trial?.migrated ?? this.#copy, shape: running.shape };
    } catch {
      this.#seen = "failed";
    }
    this.isAtWork = false;
    return this.#seen;
  }

  declares(field: string): boolean {
    return Object.hasOwn(this.#running?.shape ?? {}, field);
  }

  /** Whether the running `migrate` has yet to write a field of this shape, or fails to. */
  fillsAnyOf(shape: Shape): boolean {
    if (this.seen === "failed") return true;
    const keys = fieldKeysOf(shape);
    return (this.#trial?.operations ?? []).some((operation) =>
      "path" in operation ? keys.includes(operation.path[0]!) : hasDocument(shape),
    );
  }

  /** Whether a second run of the running `migrate` would change a field. */
  repeats(field: string): boolean {
    return this.seen !== undefined && this.#trial?.repeated.includes(field) === true;
  }

  /** Whether the running index has no value of this name for the key, because something fails. */
  failsIndex(name: string): boolean {
    const { seen } = this;
    if (typeof seen !== "object") return seen === "failed";
    if (!Object.hasOwn(this.#running!.definition.index ?? {}, name)) return false;
    this.isAtWork = true;
    const { reason } = computeValues(seen.entity, this.#running!, { names: [name] });
    this.isAtWork = false;
    return reason !== undefined;
  }
}
