/** Compares calls on carts with a stateless function that keeps the same carts as JSON in Redis. */
import { atPlaces, type ClusterBench, type Target } from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";
import { cartCount, cartCalls } from "./data.ts";

const ways = [
  { subject: "carts", by: "client", atLeast: 2 },
  { subject: "carts-by-http", by: "HTTP", atLeast: 1 },
] as const;

const targets = Object.keys(cartCalls).flatMap((operation) => {
  const load = closed(64, { operation, keys: cartCount });
  return ways.map(
    ({ subject, by, atLeast }) =>
      ({
        name: "carts",
        says: `${operation}, by ${by}: calls per processor second, beside a function with Redis`,
        measured: "serverUsPerCall",
        of: ["carts-in-redis", load],
        to: [subject, load],
        atLeast,
      }) satisfies Target,
  );
});

export const cartsBench: ClusterBench = {
  name: "carts",
  title: "Carts on 1 node, and as JSON in Redis behind a stateless function",
  ...atPlaces(targets.flatMap(({ of, to }) => [to, of])),
  references: ["carts-in-redis"],
  warmUpLoads: [closed(64, { keys: cartCount })],
  sharesCores: true,
  targets,
};
