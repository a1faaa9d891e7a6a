/** Guards a request that makes a node run new code, which may block the node forever. */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import type { Operator } from "../operate/operator.ts";

/**
 * How long a node may be unresponsive during a deploy. Loading a bundle can block the node, so this
 * exceeds the time allowed for loading.
 */
const silenceMsMax = 22_000;
const pollMs = 500;

/** Polls a node's status while `request` runs, and fails if the node stops answering. */
export async function whileAlive<T>(
  operator: Operator,
  request: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const pinned = operator.pinned();
  const over = new AbortController();
  const { signal } = over;
  const watch = async (): Promise<never> => {
    for (;;) {
      await pause(pollMs, undefined, { signal });
      await pinned.status(silenceMsMax).catch((error: unknown) => {
        if (!(error instanceof LatticeError) || error.code !== "unavailable") return;
        const message = `${pinned.address} has stopped answering, perhaps because of the code: restart it`;
        throw new LatticeError("unavailable", message);
      });
    }
  };
  try {
    return await Promise.race([request(signal), watch()]);
  } finally {
    over.abort();
  }
}
