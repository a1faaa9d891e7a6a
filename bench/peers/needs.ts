/** Leaves out of a bench what cannot be measured on this machine. */
import type { ClusterBench } from "../lib/cluster-bench.ts";
import type { SubjectName } from "../lib/subjects.ts";
import type { Need } from "./installed.ts";

const redis: readonly Need[] = ["redis-server", "ioredis"];
const restate: readonly Need[] = [
  "@restatedev/restate-server",
  "@restatedev/restate-sdk",
  "undici",
];
const needs: Partial<Record<SubjectName, readonly Need[]>> = {
  redis,
  "redis-replicated": redis,
  "redis-durable": redis,
  "redis-bank": redis,
  "flights-on-redis": redis,
  "redis-read": redis,
  "redis-get-set": redis,
  "redis-compare-and-set": redis,
  "latticework-stream": redis,
  "latticework-replicated-stream": redis,
  "latticework-by-undici": ["undici"],
  "one-durable-by-undici": ["undici"],
  "redis-function": [...redis, "undici"],
  "redis-function-durable": [...redis, "undici"],
  "carts-in-redis": ["redis-server"],
  restate,
  "restate-stepping": restate,
  "durable-objects": ["workerd", "undici"],
  "realworld-postgres": ["postgresql"],
  "bank-postgres": ["postgresql"],
  "bank-postgres-standbys": ["postgresql"],
  "tpcc-postgres": ["postgresql"],
  "tpcc-postgres-standbys": ["postgresql"],
  moleculer: ["moleculer"],
};

export function needsOf(subject: SubjectName): readonly Need[] {
  return needs[subject] ?? [];
}

export interface LeftOut {
  readonly subject: SubjectName;
  readonly missing: readonly Need[];
}

/** Returns the bench with what can be measured, and what is left out of it. */
export function withoutMissing(
  bench: ClusterBench,
  isInstalled: (need: Need) => boolean,
): { readonly bench: ClusterBench; readonly leftOut: readonly LeftOut[] } {
  const leftOut = bench.subjects
    .map((subject) => ({
      subject,
      missing: needsOf(subject).filter((need) => !isInstalled(need)),
    }))
    .filter(({ missing }) => missing.length > 0);
  const subjects = bench.subjects.filter(
    (subject) => !leftOut.some((one) => one.subject === subject),
  );
  return { bench: { ...bench, subjects }, leftOut };
}
