/** Redis servers of a bench: started by one of its processes, and ended with it. */
import { spawn } from "node:child_process";
import { ownFolder } from "../lib/own-folder.ts";
import { findRedisServer } from "./installed.ts";
import { freePort, host } from "./program.ts";

/** Replicas take the first copy from memory to memory too, and at once. */
const firstCopy = ["--repl-diskless-load", "on-empty-db", "--repl-diskless-sync-delay", "0"];

export interface RedisOptions {
  /** Address of the server whose replica it is, if any. */
  readonly primary?: string | undefined;
  /** Every change is on its disk before it is answered. @default false: it lives in memory */
  readonly isDurable?: boolean;
}

/**
 * Resolves with the address of a server when it serves.
 * @throws Error with what it printed, if it ended
 */
export async function startRedis({ primary, isDurable = false }: RedisOptions): Promise<string> {
  const program = findRedisServer();
  if (program === undefined) throw new Error("redis-server is missing");
  const port = String(await freePort());
  const place = ["--bind", host, "--port", port, "--dir", ownFolder()];
  const log = isDurable
    ? ["--appendonly", "yes", "--appendfsync", "always"]
    : ["--appendonly", "no"];
  const replicaOf = primary === undefined ? [] : ["--replicaof", ...primary.split(":")];
  const child = spawn(
    program.command,
    [...place, "--save", "", ...log, ...firstCopy, ...replicaOf],
    {
      env: program.env,
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  // Also when this process is told to end, or loses the one that started it: see `host.ts`.
  process.once("exit", () => {
    child.kill("SIGKILL");
  });
  const ready = primary === undefined ? "Ready to accept connections" : "Finished with success";
  let output = "";
  await new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (text: Buffer) => {
      output += text.toString();
      if (output.includes(ready)) resolve();
    });
    child.once("error", reject);
    child.once("close", () => {
      reject(new Error(`redis-server ended: ${output.trim()}`));
    });
  });
  return `${host}:${port}`;
}

/** Reads a server's processor time, in microseconds, from its answer to `INFO cpu`. */
export function processorUsIn(info: string): number {
  const secondsOf = (name: string): number =>
    Number(new RegExp(`^${name}:([\\d.]+)`, "m").exec(info)?.[1]);
  return (secondsOf("used_cpu_user") + secondsOf("used_cpu_sys")) * 1e6;
}
