/** Records which runs of watched queries have read which keys of this node. */
import type { EntityName } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { TurnOutcome } from "../../../runtime/turns/ports.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import type { Entity } from "../../../state/entity.ts";
import { WatchedExpiry } from "../watched-expiry.ts";
import { noteEndOfRun } from "../watcher-metadata.ts";
import type { Interests } from "./interests.ts";
import type { ReadTag } from "./read-tags.ts";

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
    const release = (): void => {
      tags.delete(tag);
      if (tags.size > 0) return;
      this.#readers.delete(name);
      this.#expiry.forget(name);
    };
    this.#interests.add(tag, release, 0, name);
  }

  isRead(name: EntityName): boolean {
    return this.#readers.has(name);
  }

  changed(name: EntityName): void {
    if (this.#readers.size === 0) return;
    const tags = this.#readers.get(name);
    if (tags !== undefined) for (const tag of tags) this.#interests.fire(tag);
  }

  settled(turn: Turn, outcome: TurnOutcome): void {
    const { metadata } = turn.request;
    if (metadata.readTag === "") return;
    if (turn.hasReadTime) this.#interests.mark(metadata.readTag, "(time)");
    // The caller may catch the failure, and its result must not preserve it.
    if (outcome.type === "failed") this.#interests.mark(metadata.readTag, "(once)");
    if (!noteEndOfRun(turn) && turn.wasStuck) this.#interests.fire(metadata.readTag, "stuck");
    // A query may catch the failure of a read that no node has recorded. And a node without a
    // majority may never learn that others serve its keys.
    else if (
      turn.callsIfAny?.missedRead !== undefined ||
      (outcome.type === "ok" && outcome.degraded)
    )
      this.#interests.fireLater(metadata.readTag);
  }
}
