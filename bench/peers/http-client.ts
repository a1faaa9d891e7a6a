/**
 * The client of all systems that are compared over HTTP. It uses `undici`, because `fetch` and the
 * client of `node:http` can take more processor time than the server that they call.
 */
import type { Caller } from "../lib/subject.ts";
import { requireLibrary } from "./installed.ts";

interface Undici {
  readonly Pool: new (
    origin: string,
    options: { keepAliveTimeout: number },
  ) => {
    request(options: { method: "POST"; path: string }): Promise<{
      readonly statusCode: number;
      readonly body: { text(): Promise<string> };
    }>;
  };
}

/** Each call posts to the path of a counter, and fails unless the counter has grown. */
export function httpCounter(origin: string, pathOf: (key: string) => string): Caller {
  const { Pool } = requireLibrary("undici") as Undici;
  // Connections stay open while the other systems take their turns.
  const pool = new Pool(origin, { keepAliveTimeout: 60_000 });
  const counts = new Map<string, number>();
  return {
    async call(key) {
      const before = counts.get(key) ?? 0;
      const { statusCode, body } = await pool.request({ method: "POST", path: pathOf(key) });
      const text = await body.text();
      const hasGrown = statusCode === 200 && Number(text) > before;
      if (!hasGrown) throw new Error(`${key} was at ${before}, and answered ${statusCode} ${text}`);
      counts.set(key, Number(text));
    },
  };
}
