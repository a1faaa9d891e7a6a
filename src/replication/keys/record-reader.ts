/**
 * Reads an entity's records without waking it: as an entity, an image, a snapshot for the log, or a
 * hash. It never changes which entities are awake, or what they hold.
 */
import { assert } from "../../model/assert.ts";
import type { Chunked } from "../../model/chunked.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName } from "../../model/ids.ts";
import type { ImageEntity } from "../../wire/replication-messages.ts";
import type { DedupeRetention } from "../primary/dedupe-retention.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { ChangedImage } from "./changed-image.ts";
import { decodeImage, PlacedImage, type ColdPort, type Place, type StoredEntity } from "./cold.ts";
import type { Entries } from "./entries.ts";
import { flags, type PackedStore } from "./packed-store.ts";

/** An entity's state at one moment. */
export interface Snapshot<E extends ReplicatedEntity<E>> {
  readonly image: StoredEntity["image"] | ChangedImage<E>;
  /** The entity for the journal. This folds a changed image. */
  load(): StoredEntity;
}

export class RecordReader<E extends ReplicatedEntity<E>> {
  readonly #entries: Entries<E>;
  readonly #factory: EntityFactory<E>;
  readonly #calls: DedupeRetention<E>;
  readonly #ports: { readonly cold?: ColdPort | undefined };

  constructor(
    entries: Entries<E>,
    factory: EntityFactory<E>,
    calls: DedupeRetention<E>,
    ports: { readonly cold?: ColdPort | undefined },
  ) {
    this.#entries = entries;
    this.#factory = factory;
    this.#calls = calls;
    this.#ports = ports;
  }

  get #records(): PackedStore {
    return this.#entries.records;
  }

  /** Decodes the entity whose top record is `top`. */
  load(
    name: EntityName,
    top: number,
    summary = this.#records.summary(top),
    onGrowth?: () => void,
  ): E {
    if (this.#records.is(top, flags.commit)) return this.#changedImage(name, top).load(onGrowth);
    return decodeImage(this.#factory, { name, image: this.#imageAt(top), summary }, onGrowth);
  }

  /**
   * The hash of the entity's committed state. It covers the live call records, which a summary's
   * hash does not. A cold entity with such records is read once for each set of them.
   */
  loadStateHash(name: EntityName): number | undefined {
    const watermark = this.#calls.committed;
    const entry = this.#entries.byName.get(name);
    if (typeof entry !== "number") return entry?.committed?.stateHash(watermark);
    const known = this.#records.stateHash(entry, watermark);
    if (known !== undefined) return known;
    const entity = this.load(name, entry);
    const interim = { hash: entity.stateHash(watermark), until: entity.nextCallExpiry(watermark) };
    const summary = this.#records.summary(entry);
    if (summary === undefined) return interim.hash;
    if (watermark >= summary.hashFrom) this.#records.setHash(entry, interim.hash);
    else if (this.#records.is(this.#records.base(entry), flags.cold))
      this.#entries.update(name, (records) => records.summarize(entry, summary, interim));
    return interim.hash;
  }

  image(name: EntityName): ImageEntity["image"] | undefined {
    const entity = this.#entries.slotOf(name)?.committed;
    const top = this.#entries.recordOf(name);
    // Encoding an awake table could read its pages from the disk.
    if (top === undefined || entity?.tableBytes === 0) return entity?.encodeChunked();
    if (!this.#records.is(top, flags.commit)) return this.#imageAt(top);
    const changed = this.#changedImage(name, top);
    return changed.readsDisk ? changed : changed.read();
  }

  /** The entity's committed state as it is now, if it has a place in the log or can use one. */
  snapshot(name: EntityName): Snapshot<E> | undefined {
    const top = this.#entries.recordOf(name);
    if (top === undefined) return undefined;
    const version = this.#records.version(top);
    const summary = this.#records.summary(top);
    if (this.#records.height(top) === 0) {
      if (summary === undefined) return undefined;
      const image = this.#imageAt(top);
      const placed = this.#placer(name, version);
      return { image, load: () => ({ name, image, summary, placed }) };
    }
    const slot = this.#entries.slotOf(name);
    if (slot?.committed?.mayBePacked === false) {
      // An image without a summary gives no new place, so the old one must be given up.
      this.#entries.dropRecord(slot);
      return undefined;
    }
    const image = this.#changedImage(name, top);
    const load = (): StoredEntity => {
      const { bytes, summary: folded } = image.load().pack();
      const placed = this.#placer(name, version, folded, image.readsDisk ? undefined : bytes);
      return { name, image: bytes, summary: folded, placed };
    };
    return { image, load };
  }

  /**
   * Returns the callback that gives one version of an entity its place, if the copy can read the log.
   * @param folded the summary of an image into which commits were folded
   * @param bytes that image, which stays in memory if the one that it replaces is there
   */
  #placer(name: EntityName, version: number, folded?: EntitySummary, bytes?: Chunked) {
    if (this.#ports.cold === undefined) return undefined;
    return (place: Place): void => {
      this.#entries.update(name, (records, top) => {
        const base = records.base(top);
        assert(version <= records.version(top), "an entity's version never falls");
        if (version < records.version(base)) return top;
        if (version === records.version(base) && records.mayBeAt(base, place)) {
          records.setPlace(base, place);
          return top;
        }
        const kept = records.is(base, flags.cold) ? undefined : bytes;
        const summary = folded ?? records.summary(base);
        return records.rebase(top, { version, summary, place, bytes: kept });
      });
      if (this.#entries.totals.evictingBytes === 0) this.#entries.compact();
    };
  }

  #imageAt(offset: number): Chunked | PlacedImage {
    return (
      this.#records.bytes(offset) ?? new PlacedImage(this.#ports.cold!, this.#records.place(offset))
    );
  }

  #changedImage(name: EntityName, top: number): ChangedImage<E> {
    const records = this.#records;
    const at = records.base(top);
    const isImage = !records.is(at, flags.commit);
    return new ChangedImage({
      factory: this.#factory,
      name,
      base: isImage ? { name, image: this.#imageAt(at), summary: records.summary(at) } : undefined,
      commits: records.commits(top),
      watermark: this.#calls.committed,
    });
  }
}
