/** The PostgreSQL server of a bench: started by one of its processes, and ended with it. */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chownSync, readFileSync, writeFileSync } from "node:fs";
import { Pool } from "pg";
import { until } from "../../scripts/cluster/until.ts";
import { ownFolder } from "../lib/own-folder.ts";
import { findPostgres } from "./installed.ts";
import { freePort, host, startProgram } from "./program.ts";

/** These suit short statements on data that fits in memory. Commits are durable by default. */
const settings = [
  "--shared_buffers=512MB",
  "--random_page_cost=1.1",
  "--jit=off",
  "--max_parallel_workers_per_gather=0",
  "--plan_cache_mode=force_generic_plan",
  "--default_toast_compression=lz4",
  "--unix_socket_directories=",
  "--log_min_messages=panic",
];
const connectionCount = 8;
const readyTimeoutMs = 30_000;
/** PostgreSQL refuses to run as root. */
const nobody = { uid: 65_534, gid: 65_534 };

export async function startPostgres(): Promise<Pool> {
  const { folder } = findPostgres()!;
  const [cwd, port, user, password] = [ownFolder(), await freePort(), "postgres", randomUUID()];
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(cwd, nobody.uid, nobody.gid);
  const options = { cwd, killSignal: "SIGQUIT" as const, ...(isRoot && nobody) };
  writeFileSync(`${cwd}/password`, password);
  const access = ["--username", user, "--auth=scram-sha-256", "--pwfile=password"];
  const format = ["--encoding=UTF8", "--locale=C", "--no-sync"];
  execFileSync(`${folder}/initdb`, ["-D", "data", ...access, ...format], options);
  const place = ["-D", "data", "-h", host, "-p", String(port)];
  startProgram(`${folder}/postgres`, [...place, ...settings], options);
  const pool = new Pool({ host, port, user, password, max: connectionCount, idleTimeoutMillis: 0 });
  await until("PostgreSQL is ready", readyTimeoutMs, () =>
    pool.query("select").then(Boolean, () => false),
  );
  return pool;
}

/** The processor time of each process when it was last seen, because vacuum workers come and go. */
const timesUs = new Map<number, number>();

/** Returns the processor time of the server's processes so far. */
export async function postgresTimeUs(pool: Pool): Promise<number> {
  const { rows } = await pool.query<{ pid: number }>("select pid from pg_stat_get_activity(null)");
  for (const { pid } of rows) {
    try {
      timesUs.set(pid, parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1_000);
    } catch {
      // The process has just ended.
    }
  }
  return [...timesUs.values()].reduce((sum, us) => sum + us);
}
