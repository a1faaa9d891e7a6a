/**
 * Collects the patches that a load meets, to apply many at once. A patched key is installed whole,
 * and also written to the data folder, which would be too slow for every single patch.
 */
import { assert } from "../../../model/assert.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { Filling } from "../../../runtime/keeper.ts";
import type { SavedRecord } from "../format/data-object.ts";
import { applyPatch } from "../format/patch.ts";

/** The estimated memory of a record, in addition to its bytes. */
const recordBytes = 256;

type Change = Exclude<SavedRecord, { image: unknown }>;

export class PendingPatches {
  /** Each key's records from its first patch on. */
  readonly #changes = new Map<EntityName, Change[]>();
  /** The estimated memory of the records that were taken since the last `install`. */
  bytes = 0;

  /** Must see every record in order. Returns false if the caller has to install it. */
  takes(record: SavedRecord): boolean {
    if ("image" in record) {
      this.#changes.delete(record.name);
      return false;
    }
    const changes = this.#changes.get(record.name) ?? [];
    if ("commit" in record && changes.length === 0) return false;
    // A view would keep the record's whole block alive.
    const bytes = ("patch" in record ? record.patch : record.commit.delta).slice();
    if ("patch" in record) changes.push({ ...record, patch: bytes });
    else changes.push({ ...record, commit: { ...record.commit, delta: bytes } });
    this.#changes.set(record.name, changes);
    this.bytes += recordBytes + bytes.length;
    return true;
  }

  /** @param pause is awaited between steps */
  async install(filling: Filling, pause: () => Promise<void>): Promise<void> {
    for (const [name, changes] of this.#changes) {
      const { partition } = changes[0]!;
      const image = filling.replicas[partition]!.glance(name);
      assert(image !== undefined, "a patch follows an image of its key");
      let entity = image.clone();
      for (const change of changes) {
        if ("patch" in change) entity = applyPatch(entity, change.patch);
        else entity.apply(change.commit);
        if ("patch" in change) await pause();
      }
      filling.load(partition, { entities: [{ name, image: entity.encodeChunked() }] });
      this.#changes.delete(name);
    }
    this.bytes = 0;
  }
}
