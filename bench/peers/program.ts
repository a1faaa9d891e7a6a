/** Runs the server program of another system for as long as this process lives. */
import { spawn, type SpawnOptions } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { createServer, type AddressInfo, type Server } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

export const host = "127.0.0.1";

const pollMs = 100;
const readyTimeoutMs = 30_000;
/** Linux counts processor time in hundredths of a second. */
const tickUs = 10_000;

let pid = 0;

/** Starts a program. If either it or this process ends, so does the other. */
export function startProgram(command: string, args: string[], options: SpawnOptions): void {
  // Standard output belongs to the report.
  const child = spawn(command, args, { ...options, stdio: ["ignore", 2, 2] });
  pid = child.pid ?? 0;
  child.unref();
  // The program has to stop writing before its folder is removed.
  process.prependOnceListener("exit", () => child.kill(options.killSignal ?? "SIGKILL"));
  child.once("exit", (code, signal) => {
    throw new Error(`${command} ended with ${String(signal ?? code)}`);
  });
}

/** Returns the processor time of the latest program so far, or 0 on systems other than Linux. */
export async function programTimeUs(): Promise<number> {
  const file = `/proc/${pid}/stat`;
  if (!existsSync(file)) return 0;
  const [user, system] = readFileSync(file, "utf8").split(" ").slice(13, 15);
  return (Number(user) + Number(system)) * tickUs;
}

/** Repeats a POST request until a program that is still starting accepts it. */
export async function postWhenReady(url: string, input?: object): Promise<void> {
  const json = input && {
    body: JSON.stringify(input),
    headers: { "content-type": "application/json" },
  };
  const signal = AbortSignal.timeout(readyTimeoutMs);
  let problem = "no answer";
  while (!signal.aborted) {
    const response = await fetch(url, { method: "POST", signal, ...json }).catch(() => undefined);
    if (response?.ok === true) return;
    problem = (await response?.text()) ?? problem;
    await pause(pollMs);
  }
  throw new Error(`${url}: ${problem}`);
}

/** Listens on a free port of the loopback address, and resolves with that port. */
export async function listen(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  return (server.address() as AddressInfo).port;
}

export async function freePort(): Promise<number> {
  const server = createServer();
  const port = await listen(server);
  await new Promise((resolve) => server.close(resolve));
  return port;
}
