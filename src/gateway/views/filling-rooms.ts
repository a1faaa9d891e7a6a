/** Reports the keys that refuse new work, or soon will, because their failed or waiting work piles up. */
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { FillingRoom } from "../../runtime/outbox/failed-room.ts";
import type { Remark } from "../../views/views.ts";
import { survey } from "./survey.ts";

/** A full room is a problem, and one that is filling deserves a warning. */
export async function fillingRoomsOf(
  node: LatticeNode,
  principal: Principal,
): Promise<Record<"full" | "filling", readonly Remark[]>> {
  const visibility = new Visibility(principal, node.registry);
  const rooms = [...(await survey(node, "fillingRooms")).values()].flat();
  const remarks = (isFull: boolean): Remark[] =>
    rooms.filter(({ share }) => share >= 1 === isFull).map((room) => remarkOf(room, visibility));
  return { full: remarks(true), filling: remarks(false) };
}

function remarkOf(room: FillingRoom, visibility: Visibility): Remark {
  const { work, refused, cure } = wordsOf(room, visibility.describe(room.key));
  const effect =
    room.share >= 1
      ? `fill their room, so it refuses ${refused}`
      : `take ${Math.floor(100 * room.share)} % of their room; once that is full, it refuses ${refused}`;
  const command = visibility.seesName(room.key) ? ["failed", room.key] : ["failed"];
  return { what: `${work} ${effect}`, advice: `${cure}; to list the failed work`, command };
}

function wordsOf(room: FillingRoom, key: string) {
  const cure = "retry or discard them";
  switch (room.type) {
    case "calls": {
      const { targetFunction } = room;
      const work = `the failed calls of ${key} to ${targetFunction}`;
      return { work, refused: `further sends to ${targetFunction}`, cure };
    }
    case "tasks":
      return { work: `the failed tasks of ${key}`, refused: "to start tasks", cure };
    case "events": {
      const { targetFunction } = room;
      return {
        work: `the events of ${key} that wait for ${targetFunction}`,
        refused: `further events for ${targetFunction}`,
        cure: `repair ${targetFunction} or make it faster, or let it follow gap to accept a loss`,
      };
    }
  }
}
