/** A client that only reads: nodes use one for their own watches and searches. */
import { Connection, type ClientWorld } from "./client.ts";
import { checkConnectOptions } from "./connect-options.ts";

/** Connects through the node at `address`, with the token of that node. @throws LatticeError as `connectWith` does */
export async function connectToWatch(
  address: string,
  auth: string,
  world: ClientWorld,
): Promise<Pick<Connection, "call" | "watch" | "syncWatches" | "close">> {
  const settings = checkConnectOptions({ nodes: [address], auth });
  const connection = new Connection(settings, { ...world, isOfNode: true });
  await connection.opened({ isOwnNode: true });
  return connection;
}
