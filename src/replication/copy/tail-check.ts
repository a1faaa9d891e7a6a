/**
 * A follower acknowledges records that it never reads. So now and then it checks that they lead to the
 * images which replace them. Otherwise a faulty record would show only in a takeover, or on a start.
 */
import { bytesOf } from "../../model/cold-image.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Shipment } from "../../wire/replication-messages.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { addCommit, type Copy } from "./copy.ts";

/** Returns an error if a shipment differs from the records that it covers. The copy stays as it is. */
export function differenceOf<E extends ReplicatedEntity<E>>(
  copy: Copy<E>,
  { position, entities }: Shipment,
  factory: EntityFactory<E>,
): unknown {
  try {
    const applied = new Map<EntityName, E>();
    const before = (name: EntityName): E =>
      copy.withoutTail((store) => store.loadBriefly(name))?.clone() ?? factory.create(name);
    for (const commit of copy.tailUpTo(position))
      addCommit(applied.getOrInsertComputed(commit.entity, before), commit);
    const images = new Map(entities.map(({ name, image }) => [name, image]));
    const watermark = copy.calls.time;
    for (const [name, own] of applied) {
      const image = images.get(name);
      const shipped = image && factory.decode(name, bytesOf(image));
      if (
        shipped?.digest !== own.digest ||
        shipped.stateHash(watermark) !== own.stateHash(watermark)
      )
        return new Error(`the records of ${name} do not lead to its image`);
    }
    return undefined;
  } catch (error) {
    return error;
  }
}
