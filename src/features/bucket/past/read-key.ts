/** Reads one key of an instant, without loading anything else. */
import type { EntityName, PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { Entity } from "../../../state/entity.ts";
import { intentOf } from "../../../state/envelope/ledger.ts";
import { settled } from "../../../state/settled.ts";
import type { Archive } from "../archive.ts";
import type { SavedRecord } from "../format/data-object.ts";
import { clusterTimeOf } from "../format/dating.ts";
import { livePartitions, type Instant, type SavedObject } from "../format/instant.ts";
import { applyPatch } from "../format/patch.ts";
import { trusted } from "../starting/load.ts";

const objectsAtOnce = 8;

export type Objects = Pick<Archive, "openPartition">;

/** Whether a key of an instant was neither deleted nor expired. */
export function hasStateAt(entity: Entity, instant: Instant): boolean {
  return entity.stateBytes > 0 && !entity.hasExpired(clusterTimeOf(instant));
}

/**
 * Returns what a key held at an instant, with the changes of a transaction that had been decided.
 * Returns `undefined` if the instant lacks the key.
 * @param own reads the key itself
 * @throws DamagedObject
 */
export async function readSettled(
  { archive, own = archive }: { readonly archive: Objects; readonly own?: Objects },
  partitions: Pick<Runtime["partitions"], "partitionOf">,
  instant: Instant,
  name: EntityName,
): Promise<Entity | undefined> {
  const stored = await readKey(own, instant, partitions.partitionOf(name), name);
  const root = stored && intentOf(stored)?.decider;
  if (root === undefined) return stored;
  return settled(stored!, await readKey(archive, instant, partitions.partitionOf(root), root));
}

/** Returns a key as an instant stores it, which may be with an intent. @throws DamagedObject */
export async function readKey(
  archive: Objects,
  instant: Instant,
  partition: PartitionId,
  name: EntityName,
): Promise<Entity | undefined> {
  const recordsIn = async (object: SavedObject): Promise<SavedRecord[]> => {
    const found: SavedRecord[] = [];
    for await (const records of await archive.openPartition(object, partition))
      found.push(...records.filter((record) => record.name === name));
    return found;
  };
  const objects = instant.objects.filter((object) =>
    [...livePartitions(object, instant.partitions)].includes(partition),
  );
  // The search goes back from the newest object to the first that has the whole key.
  let records: SavedRecord[] = [];
  while (objects.length > 0 && !records.some((record) => "image" in record)) {
    const older = await Promise.all(objects.splice(-objectsAtOnce).map(recordsIn));
    records = [...older.flat(), ...records];
  }
  const start = records.findLastIndex((record) => "image" in record);
  let entity: Entity | undefined;
  for (const record of records.slice(Math.max(0, start))) {
    if ("image" in record) entity = Entity.decode(name, trusted(record.image));
    else if ("patch" in record) entity &&= applyPatch(entity, record.patch);
    else entity?.apply(record.commit);
  }
  return entity;
}
