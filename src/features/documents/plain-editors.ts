/**
 * `y-websocket` clients cannot carry their offline edits over a compaction. So a document notes when
 * it last had one, and keeps its history for a month after that, unless its function sets `compactAfterMs`.
 */
import { noop } from "../../model/empty.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import type { DocumentRoom } from "./document-room.ts";
import { documentsOf } from "./editing.ts";

const dayMs = 86_400_000;
const keptMs = 30 * dayMs;

/** Stores the visit of such a client, at most once a day. */
export function noteVisit({ turns, clusterNow }: Runtime, room: DocumentRoom, entity?: Entity) {
  // An empty document must not be created for this.
  if (entity?.documentsIfAny === undefined) return;
  const now = Math.floor(clusterNow());
  if (!isWaitOurs(room) || now < visitedAt(entity) + dayMs) room.hasNewVisit = false;
  else turns.runInternal(room.address, (draft) => draft.authors.notePlainEditor(now), noop);
}

/** Whether such a client may still come back with edits. */
export function mayBeOffline({ clusterNow }: Runtime, room: DocumentRoom, entity: Entity): boolean {
  return isWaitOurs(room) && (room.hasNewVisit || clusterNow() < visitedAt(entity) + keptMs);
}

function isWaitOurs({ registered }: DocumentRoom): boolean {
  return documentsOf(registered).isCompactionSet !== true;
}

function visitedAt(entity: Entity): number {
  return new Draft({ entity, shape: {}, writer: 0, hybridTime: entity.hybridTime }).authors
    .plainEditorAt;
}
