/**
 * Redis in the ways in which functions keep their state in it: each as its documentation recommends,
 * in memory unless it is called durable.
 */
import { createServer } from "node:http";
import { routeKey } from "../../examples/flights/functions.ts";
import { profile, type Profile } from "../cluster/functions.ts";
import { flying } from "../lib/flights.ts";
import { keyCount, keyOf } from "../lib/load.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { openingBalance, transferring } from "../lib/transfers.ts";
import { bestOf } from "./best-of.ts";
import { httpCounter } from "./http-client.ts";
import { host, listen } from "./program.ts";
import { openRedis, type Redis } from "./redis-client.ts";
import { processorUsIn, startRedis, type RedisOptions } from "./redis-server.ts";

/** `INCR`, with automatic pipelining. */
export const redis = redisSubject(([address = ""]) => {
  const client = openRedis(address);
  return { call: (key) => client.incr(key) };
});

/** A stateless function behind `node:http`, in its best case: one `INCR` is all that it needs. */
export function redisFunction(options: RedisOptions): Subject {
  return {
    async serve() {
      const client = openRedis(await serveRedis(options));
      // Connections stay open while the other systems take their turns.
      const server = createServer({ keepAliveTimeout: 60_000 }, ({ url = "" }, response) => {
        client.incr(url).then(
          (count) => response.end(String(count)),
          (error: unknown) => response.writeHead(500).end(String(error)),
        );
      });
      return `http://${host}:${await listen(server)}`;
    },
    connect: async ([origin = ""]) => httpCounter(origin, (key) => `/${key}`),
    programTimeUs,
  };
}

export const redisRead: Subject = redisSubject(async ([address = ""]) => {
  const client = openRedis(address);
  const text = JSON.stringify(profile);
  await Promise.all(Array.from({ length: keyCount }, (_, index) => client.set(keyOf(index), text)));
  return { call: async (key) => JSON.parse((await client.get(key)) ?? "") as Profile };
});

/** Reads, computes and writes, as functions without state of their own do. Loses updates. */
export const redisGetSet: Subject = redisSubject(([address = ""]) => {
  const client = openRedis(address);
  return {
    call: async (key) => client.set(key, Number(await client.get(key)) + 1),
    count: async (key) => Number(await client.get(key)),
  };
});

/** The same made safe: `WATCH`, and all of it again when somebody else was faster. */
export const redisCompareAndSet: Subject = redisSubject(([address = ""]) => {
  const idle: Redis[] = [];
  const reader = openRedis(address);
  return {
    async call(key) {
      // What is watched belongs to a connection, so every caller needs one.
      const client = idle.pop() ?? openRedis(address, { pipelining: false });
      while (!(await tryIncrement(client, key)));
      idle.push(client);
    },
    count: async (key) => Number(await reader.get(key)),
  };
});

async function tryIncrement(client: Redis, key: string): Promise<boolean> {
  const [, value] = await Promise.all([client.watch(key), client.get(key)]);
  const transaction = client.multi().set(key, Number(value) + 1);
  return (await transaction.exec()) !== null;
}

const connectionCounts = [4, 8, 16, 32];

/** `INCR` and `WAIT 1` on a primary with two replicas, at the best number of connections. */
export const redisReplicated: Subject = {
  ...redisSubject(([address = ""]) =>
    bestOf(connectionCounts.map((count) => () => waitingCaller(address, count))),
  ),
  serve: ([primary]) => serveRedis({ primary }),
};

/** The same, and every server syncs each change to its disk. */
export const redisDurable: Subject = {
  ...redisReplicated,
  serve: ([primary]) => serveRedis({ primary, isDurable: true }),
};

const transferCode = `#!lua name=bank
redis.register_function("transfer", function(keys)
  if ${openingBalance} + tonumber(redis.call("GET", keys[1]) or 0) < 1 then return redis.error_reply("too little") end
  redis.call("DECR", keys[1])
  return redis.call("INCR", keys[2])
end)`;

/** A function and `WAIT 1` on a primary with two replicas. */
export const redisBank: Subject = {
  ...redisReplicated,
  async connect([address = ""]) {
    const { client, run } = await functionCaller(address, transferCode);
    return transferring({
      transfer: (from, to) => run("transfer", 2, from, to),
      gainOf: async (key) => Number(await client.get(key)),
    });
  },
};

/** Keeps the figures that the example's airports and routes keep. */
const flightCode = `#!lua name=flights
redis.register_function("fly", function(keys, args)
  local origin, destination, route = keys[1], keys[2], keys[3]
  local delay, distance, flight = tonumber(args[1]), args[2], args[3]
  redis.call("HINCRBY", origin, "departures", 1)
  redis.call("HINCRBY", origin, "delay", delay)
  redis.call("ZADD", "worst delays", "GT", delay, origin)
  redis.call("HINCRBY", origin .. " destinations", destination, 1)
  redis.call("SADD", origin .. " reached", destination)
  redis.call("HINCRBY", destination, "arrivals", 1)
  redis.call("HINCRBY", route, "flights", 1)
  redis.call("ZADD", "distances", "GT", distance, route)
  redis.call("HINCRBY", route .. " delays", math.max(-1, math.min(8, math.floor(delay / 15))), 1)
  redis.call("ZADD", route .. " latest", 0, flight)
  return redis.call("ZREMRANGEBYRANK", route .. " latest", 0, -11)
end)`;

/** One function for each flight and `WAIT 1`, on a primary with two replicas. */
export const redisFlights: Subject = {
  ...redisReplicated,
  async connect([address = ""]) {
    const { client, run } = await functionCaller(address, flightCode);
    return flying({
      fly(flight) {
        const { number, date, delay, distance, origin, destination } = flight;
        const keys = [origin, destination, routeKey(flight)];
        const latest = JSON.stringify([date, number, delay]);
        return run("fly", keys.length, ...keys, String(delay), String(distance), latest);
      },
      arrivalsAt: async (airport) => Number(await client.hget(airport, "arrivals")),
    });
  },
};

/** Loads a library. `run` calls one of its functions over 16 connections, and waits for a replica. */
async function functionCaller(address: string, code: string) {
  const clients = Array.from({ length: 16 }, () => openRedis(address));
  await clients[0]!.function("LOAD", "REPLACE", code);
  let next = 0;
  const run = async (...call: Parameters<Redis["fcall"]>): Promise<void> => {
    const client = clients[next++ % clients.length]!;
    const [, replicas] = await Promise.all([client.fcall(...call), client.wait(1, 0)]);
    if (replicas < 1) throw new Error("no replica has the change");
  };
  return { client: clients[0]!, run };
}

function waitingCaller(address: string, count: number): Caller {
  const clients = Array.from({ length: count }, () => openRedis(address));
  let next = 0;
  return {
    async call(key) {
      const client = clients[next++ % count]!;
      // In one go: it halves the time of a single call, and costs many at once nothing.
      const [, replicas] = await Promise.all([client.incr(key), client.wait(1, 0)]);
      if (replicas < 1) throw new Error("no replica has the change");
    },
    close() {
      for (const client of clients) client.disconnect();
      return Promise.resolve();
    },
  };
}

function redisSubject(
  connect: (addresses: readonly string[]) => Caller | Promise<Caller>,
): Subject {
  return {
    serve: () => serveRedis({}),
    connect: async (addresses) => connect(addresses),
    programTimeUs,
  };
}

let ownAddress = "";
let observer: Redis | undefined;

async function serveRedis(options: RedisOptions): Promise<string> {
  ownAddress = await startRedis(options);
  return ownAddress;
}

async function programTimeUs(): Promise<number> {
  observer ??= openRedis(ownAddress);
  return processorUsIn(await observer.info("cpu"));
}
