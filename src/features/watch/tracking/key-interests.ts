/** Records which runs of watched queries have read which keys of this node. */
import type { EntityName } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import type { Entity } from "../../../state/entity.ts";
import { WatchedExpiry } from "../watched-expiry.ts";
import type { Interests } from "./interests.ts";
import type { ReadTag } from "./requests.ts";

export class KeyInterests {
  readonly #interests: Interests;
  readonly #expiry: WatchedExpiry;
  /** Only names are kept, so a key may be absent, or become cold. */
  readonly #readers = new Map<EntityName, Set<ReadTag>>();

  constructor(runtime: Runtime, interests: Interests) {
    this.#interests = interests;
    this.#expiry = new WatchedExpiry(runtime, (name) => this.changed(name));
  }

  read(tag: ReadTag, entity: Entity): void {
    const { name } = entity;
    const tags = this.#readers.get(name) ?? new Set();
    if (tags.has(tag)) return;
    this.#readers.set(name, tags.add(tag));
    this.#expiry.show(entity);
    this.#interests.add(tag, () => {
      tags.delete(tag);
      if (tags.size > 0) return;
      this.#readers.delete(name);
      this.#expiry.forget(name);
    });
  }

  changed(name: EntityName): void {
    if (this.#readers.size === 0) return;
    const tags = this.#readers.get(name);
    if (tags !== undefined) for (const tag of tags) this.#interests.fire(tag);
  }

  settled(turn: Turn): void {
    const { readTag } = turn.request.metadata;
    // A query may catch the failure of a read that no node has recorded.
    if (readTag !== "" && turn.hasMissedRead) this.#interests.fireLater(readTag);
  }
}
