// model.ts
import { once } from "node:events";

/** Counts to 4,000, and then waits to be stopped if the prompt says so. */
export async function* complete(prompt: string, signal: AbortSignal): AsyncGenerator<string> {
  for (let count = 1; count <= 4_000; count++) yield `${String(count)},`;
  if (prompt === "wait") await once(signal, "abort");
}
