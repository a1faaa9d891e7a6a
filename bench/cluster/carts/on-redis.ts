/**
 * A stateless function that keeps each cart as JSON in Redis. It takes no lock, which saves it time,
 * and loses some concurrent changes.
 */
import { createServer } from "node:http";
import { createClient } from "@redis/client";
import type { Subject } from "../../lib/subject.ts";
import { host, listen } from "../../peers/program.ts";
import { processorUsIn, startRedis } from "../../peers/redis-server.ts";
import { linesOf, totalOf, type CartKind, type Line } from "./data.ts";
import { bodyOf, httpShopper } from "./shoppers.ts";

/** Timeouts are off, because a timer for each command would be a large part of its cost. */
const open = (address: string) =>
  createClient({ url: `redis://${address}`, commandOptions: { timeout: 0 } }).connect();
let redis: Awaited<ReturnType<typeof open>>;

export const inRedis: Subject = {
  async serve() {
    redis = await open(await startRedis({}));
    const server = createServer((request, response) => {
      bodyOf(request)
        .then((body) => run(request.url!, Number(body)))
        .then(
          (result) =>
            response.setHeader("content-type", "application/json").end(JSON.stringify(result)),
          (error: unknown) => response.writeHead(500).end(String(error)),
        );
    });
    return `http://${host}:${await listen(server)}`;
  },
  connect: httpShopper,
  programTimeUs: async () => processorUsIn(await redis.info("cpu")),
};

async function run(path: string, index: number): Promise<unknown> {
  const [, , kind, key, operation] = path.split("/");
  const name = `${kind!}:${key!}`;
  if (operation === "fill") return redis.set(name, JSON.stringify(linesOf(kind as CartKind)));
  const lines = JSON.parse((await redis.get(name))!) as Line[];
  if (operation === "show") return lines;
  lines[index]!.quantity += 1;
  await redis.set(name, JSON.stringify(lines));
  return totalOf(lines);
}
