/** Waits for a request whose work has no fixed length, for as long as its node shows signs of life. */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import type { NodeStatus } from "latticework/node";
import type { Operator } from "./operator.ts";

/** How long the node may be unresponsive, and the end of the message if it stays so. */
export interface Silence {
  readonly msMax: number;
  readonly advice: string;
}

/**
 * The silence to allow while a node tries new code, which may block it forever. A healthy node is
 * blocked too while it loads a bundle, or tries it on a key. Either may take 20 s, and a busy machine needs
 * some more to answer afterwards.
 */
export const underNewCode: Silence = {
  msMax: 30_000,
  advice: ", perhaps because of the code: restart it",
};

const pollMs = 500;

/**
 * Polls a node's status while `request` runs, and fails if the node stops answering.
 * @param onStatus is told each status that arrives before the request ends
 */
export async function whileAlive<T>(
  operator: Operator,
  { msMax, advice }: Silence,
  request: (signal: AbortSignal) => Promise<T>,
  onStatus?: (status: NodeStatus) => void,
): Promise<T> {
  const pinned = operator.pinned();
  const over = new AbortController();
  const { signal } = over;
  const watch = async (): Promise<never> => {
    for (;;) {
      await pause(pollMs, undefined, { signal });
      const status = await pinned.status(msMax).catch((error: unknown) => {
        if (!(error instanceof LatticeError) || error.code !== "unavailable") return undefined;
        throw new LatticeError("unavailable", `${pinned.address} has stopped answering${advice}`);
      });
      if (status !== undefined && !signal.aborted) onStatus?.(status);
    }
  };
  try {
    return await Promise.race([request(signal), watch()]);
  } finally {
    over.abort();
  }
}
