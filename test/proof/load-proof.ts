/** Where each proof is. Only the one that is asked for is loaded. */
import type { Proof } from "./proof.ts";
import type { ProofName } from "./targets.ts";

const modules: Record<ProofName, () => Promise<{ readonly proof: Proof }>> = {
  "clock-step": () => import("./consistency/clock-step.ts"),
  "effectively-once": () => import("./consistency/effectively-once.ts"),
  linearizable: () => import("./consistency/linearizable.ts"),
  "no-deadlock": () => import("./consistency/no-deadlock.ts"),
  partition: () => import("./consistency/partition.ts"),
  repair: () => import("./consistency/repair.ts"),
  sessions: () => import("./consistency/sessions.ts"),
  "split-merge": () => import("./consistency/split-merge.ts"),
  tpcc: () => import("./consistency/tpcc.ts"),
  deploy: () => import("./failover/deploy.ts"),
  flights: () => import("./failover/flights.ts"),
  "join-and-failover": () => import("./failover/join-and-failover.ts"),
  kills: () => import("./failover/kills.ts"),
  "live-pages": () => import("./failover/live-pages.ts"),
  migrate: () => import("./failover/migrate.ts"),
  pause: () => import("./failover/pause.ts"),
  "power-cut": () => import("./failover/power-cut.ts"),
  "rolling-restart": () => import("./failover/rolling-restart.ts"),
  "three-hosts": () => import("./failover/three-hosts.ts"),
  follow: () => import("./features/follow.ts"),
  "keys-and-find": () => import("./features/keys-and-find.ts"),
  "long-chat": () => import("./features/long-chat.ts"),
  "long-documents": () => import("./features/long-documents.ts"),
  texts: () => import("./features/texts.ts"),
  timers: () => import("./features/timers.ts"),
  totals: () => import("./features/totals.ts"),
  application: () => import("./interfaces/application.ts"),
  console: () => import("./interfaces/console.ts"),
  "export-import": () => import("./interfaces/export-import.ts"),
  http: () => import("./interfaces/http.ts"),
  locked: () => import("./interfaces/locked.ts"),
  "newcomer-cli": () => import("./interfaces/newcomer-cli.ts"),
  package: () => import("./interfaces/package.ts"),
  "write-together": () => import("./interfaces/write-together.ts"),
  "bench-w1": () => import("./load/bench-w1.ts"),
  bucket: () => import("./load/bucket.ts"),
  "cold-keys": () => import("./load/cold-keys.ts"),
  crowds: () => import("./load/crowds.ts"),
  "hostile-handlers": () => import("./load/hostile-handlers.ts"),
  "large-partition": () => import("./load/large-partition.ts"),
  "reconnect-storm": () => import("./load/reconnect-storm.ts"),
  "slow-readers": () => import("./load/slow-readers.ts"),
  surface: () => import("./repository/surface.ts"),
  walls: () => import("./repository/walls.ts"),
  membership: () => import("./simulated/membership.ts"),
  movement: () => import("./simulated/movement.ts"),
  mutants: () => import("./simulated/mutants.ts"),
  simulation: () => import("./simulated/simulation.ts"),
};

/** The proof that `npm run prove -- NAME` runs. */
export async function loadProof(name: ProofName): Promise<Proof> {
  return (await modules[name]()).proof;
}
