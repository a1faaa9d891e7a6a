/** Finds the keys whose failed or waiting work takes much of its room. */
import { eventsFeature } from "../../features/events/feature.ts";
import { failedSendsFeature } from "../../features/failed-sends/feature.ts";
import { tasksFeature } from "../../features/tasks/feature.ts";
import type { FillingRoom } from "../../runtime/outbox/failed-room.ts";
import type { NodeParts } from "../node-parts.ts";

const listedMax = 10;

/** Returns the fullest rooms of the keys that this node leads. */
export function fillingRoomsOf(parts: NodeParts): FillingRoom[] {
  const rooms = [
    ...(parts.feature(failedSendsFeature)?.index.fillingRooms() ?? []),
    ...(parts.feature(eventsFeature)?.fillingRooms() ?? []),
    ...(parts.feature(tasksFeature)?.index.fillingRooms.values() ?? []),
  ];
  return rooms.sort((a, b) => b.share - a.share).slice(0, listedMax);
}
