/** The page of `server.ts`: one person in a room. */
import { connect, LatticeError } from "latticework/client";
import type { ApplicationFunctions } from "./server.ts";

/** Joins, votes, and watches until so many have voted. Returns who is there and what they voted. */
async function take(address: string, choice: string, voters: number): Promise<unknown> {
  try {
    await using client = await connect<ApplicationFunctions>({ nodes: [address] });
    const room = client.get("room", "lobby");
    await room.join();
    await room.vote(choice);
    for await (const tally of room.watch("tally")) {
      const count = Object.values(tally).reduce((sum, votes) => sum + votes, 0);
      if (count >= voters) return { people: await room.people(), tally };
    }
    return undefined;
  } catch (error) {
    return error instanceof LatticeError ? error.code : String(error);
  }
}

Object.assign(globalThis, { take });
