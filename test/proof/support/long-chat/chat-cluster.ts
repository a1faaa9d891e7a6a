/** A durable cluster that holds one chat room. */
import { connect } from "latticework/client";
import { DurableCluster, type DurableClusterOptions } from "../durable-cluster.ts";
import { roomOf, type Room } from "./chat.ts";
import type { Functions } from "./functions.ts";

export const lobby = { functionName: "room", key: "lobby" } as const;

export type ChatClusterOptions = Pick<DurableClusterOptions, "partitions" | "root">;

export function startChat(options: ChatClusterOptions): Promise<DurableCluster> {
  return DurableCluster.start({
    ...options,
    functionsFile: "test/proof/support/long-chat/functions.ts",
  });
}

export async function withRoom<T>(
  chat: DurableCluster,
  use: (room: Room) => Promise<T>,
): Promise<T> {
  await using client = await connect<Functions>({ nodes: chat.addresses });
  return await use(roomOf(client, lobby.key));
}

/** Returns the index of the room's primary. */
export async function primaryOf(chat: DurableCluster): Promise<number> {
  const { node } = await withRoom(chat, (room) => room.with({ reply: "full" }).size());
  return chat.nodes.findIndex(({ id }) => id === node);
}
