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
const quorumSettings = ["--synchronous_standby_names=ANY 1 (*)", "--wal_keep_size=1GB"];
const connectionCount = 8;
const readyTimeoutMs = 30_000;
/** PostgreSQL refuses to run as root. */
const nobody = { uid: 65_534, gid: 65_534 };

const standbys: Pool[] = [];

/** With standbys, a commit also waits for the disk of one of them, which makes a majority of three. */
export async function startPostgres(standbyCount = 0): Promise<Pool> {
  const { folder } = findPostgres()!;
  const [cwd, user, password] = [ownFolder(), "postgres", randomUUID()];
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(cwd, nobody.uid, nobody.gid);
  const options = { cwd, killSignal: "SIGQUIT" as const, ...(isRoot && nobody) };
  writeFileSync(`${cwd}/password`, password);
  const access = ["--username", user, "--auth=scram-sha-256", "--pwfile=password"];
  const format = ["--encoding=UTF8", "--locale=C", "--no-sync"];
  execFileSync(`${folder}/initdb`, ["-D", "data", ...access, ...format], options);
  const start = async (data: string, more: readonly string[] = []): Promise<Pool> => {
    const port = await freePort();
    const place = ["-D", data, "-h", host, "-p", String(port)];
    startProgram(`${folder}/postgres`, [...place, ...settings, ...more], options);
    const pool = connectPostgres(`postgres://${user}:${password}@${host}:${port}`);
    await until("PostgreSQL is ready", readyTimeoutMs, () =>
      pool.query("select").then(Boolean, () => false),
    );
    return pool;
  };
  const primary = await start("data", standbyCount > 0 ? quorumSettings : []);
  for (let index = 0; index < standbyCount; index++) {
    const copy = ["-d", addressOf(primary), "-D", `standby-${index}`, "--write-recovery-conf"];
    execFileSync(`${folder}/pg_basebackup`, [...copy, "--checkpoint=fast", "--no-sync"], options);
    standbys.push(await start(`standby-${index}`));
  }
  await until("the standbys follow", readyTimeoutMs, async () => {
    const quorum = await primary.query(
      "select from pg_stat_replication where sync_state = 'quorum'",
    );
    return quorum.rowCount === standbyCount;
  });
  return primary;
}

export function connectPostgres(connectionString: string): Pool {
  return new Pool({ connectionString, max: connectionCount, idleTimeoutMillis: 0 });
}

export function addressOf(pool: Pool): string {
  return pool.options.connectionString!;
}

/** The processor time of each process when it was last seen, because vacuum workers come and go. */
const timesUs = new Map<number, number>();

/** Returns the processor time of the server's processes so far, with those of its standbys. */
export async function postgresTimeUs(pool: Pool): Promise<number> {
  const sql = "select pid from pg_stat_get_activity(null)";
  const lists = await Promise.all(
    [pool, ...standbys].map((one) => one.query<{ pid: number }>(sql)),
  );
  for (const { pid } of lists.flatMap(({ rows }) => rows)) {
    try {
      timesUs.set(pid, parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1_000);
    } catch {
      // The process has just ended.
    }
  }
  return [...timesUs.values()].reduce((sum, us) => sum + us);
}
