/** A source as a subject: a call is one message of a Redis stream that takes effect. */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "../../src/entry/client.ts";
import { defineSource, redisStream } from "../../src/entry/connectors.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { awaitArrivals, sumOverKeys } from "../lib/arrivals.ts";
import { keyCount, keyOf } from "../lib/load.ts";
import { startNode } from "../lib/start-node.ts";
import type { Subject } from "../lib/subject.ts";
import { openRedis } from "../peers/redis-client.ts";
import { startRedis } from "../peers/redis-server.ts";
import { settled } from "./latticework.ts";

/** Written before each measurement, so that the producer takes no processor time from it. */
const messageCount = 51_200;
const lookMs = 5;

const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

function functionsOf(redis: string) {
  const from = redisStream({ url: `redis://${redis}`, stream: "messages" });
  const route = ({ fields }: { readonly fields: Readonly<Record<string, string>> }) => ({
    key: fields["key"]!,
  });
  return { counter, messages: defineSource({ from, to: counter, handler: "add", route }) };
}

/** The address of a server is that of its node, a blank, and that of Redis. */
export function streaming(nodeCount: number): Subject {
  return {
    async serve(earlier) {
      const redis = earlier[0]?.split(" ")[1] ?? (await startRedis({}));
      const join = earlier.map((address) => address.split(" ")[0]!);
      const node = await startNode({
        functions: functionsOf(redis),
        listen: { port: 0 },
        join,
        logger: "silent",
      });
      if (nodeCount > 1 && join.length === nodeCount - 1) await settled(node, nodeCount);
      return `${node.address} ${redis}`;
    },
    async connect([first = ""]) {
      const [address = "", redisAddress = ""] = first.split(" ");
      const client = await connect<ReturnType<typeof functionsOf>>({ nodes: [address] });
      const source = client.get("messages", "0");
      const redis = openRedis(redisAddress);
      let writtenCount = 0;
      return {
        weight: messageCount,
        async prepare() {
          await source.pause();
          await Promise.all(
            Array.from({ length: messageCount }, () =>
              redis.xadd("messages", "*", "key", keyOf(Math.floor(Math.random() * keyCount))),
            ),
          );
          writtenCount += messageCount;
        },
        async call() {
          let status = await source.start();
          for (; status.read < writtenCount || status.sending > 0; status = await source.status()) {
            if (status.problem !== "" || status.rejected > 0)
              throw new Error(JSON.stringify(status));
            await pause(lookMs);
          }
        },
        async check() {
          if (writtenCount === 0) return;
          const countOf = (key: string) => client.get("counter", key).count();
          await awaitArrivals(writtenCount, () => sumOverKeys(keyCount, countOf));
        },
        close: () => client.close(),
      };
    },
  };
}
