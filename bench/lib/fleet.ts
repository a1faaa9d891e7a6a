/** One subject in its processes, ready to take load: its servers, and the client that calls them. */
import { availableParallelism } from "node:os";
import { spawnSync } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";
import type { HostArguments } from "./host-messages.ts";
import { HostProcess } from "./host-process.ts";
import { keyOf, newKeysFrom, type Load, type Timing } from "./load.ts";
import type { Measurement } from "./measurement.ts";
import { serverCountOf, type SubjectName } from "./subjects.ts";

export interface FleetOptions {
  /** Where its processes write profiles, if anywhere. */
  readonly profileFolder: string | undefined;
  readonly functionsFile: string | undefined;
  readonly smoke?: boolean;
  /** Keeps a single server and its client from being pinned to a core each. */
  readonly sharesCores?: boolean;
  /** How long a run may take beyond its timing. @default a minute, or five for counted calls */
  readonly timeoutMs?: number;
}

const answerTimeoutMs = 10_000;
/** Beyond its time, for what the last calls take. */
const runSlackMs = 60_000;
const countedTimeoutMs = 300_000;
/** A million keys are called once. */
const prepareTimeoutMs = 300_000;

export class Fleet {
  readonly #subject: SubjectName;
  readonly #options: FleetOptions;
  #servers: readonly HostProcess[] = [];
  #client: HostProcess | undefined;
  #readyAt = 0;
  #startMs = 0;
  #startCpuMs = 0;

  private constructor(subject: SubjectName, options: FleetOptions) {
    this.#subject = subject;
    this.#options = options;
  }

  static async start(subject: SubjectName, options: FleetOptions): Promise<Fleet> {
    const fleet = new Fleet(subject, options);
    try {
      await fleet.#startServers();
      fleet.#client = await fleet.#startProcess("client", fleet.#addresses);
    } catch (error) {
      await fleet.end();
      throw error;
    }
    return fleet;
  }

  /** How long its servers have been ready. */
  get ageMs(): number {
    return performance.now() - this.#readyAt;
  }

  /** Starts all servers anew; the client stays. */
  async renewServers(): Promise<void> {
    await this.#endServers();
    await this.#startServers();
    const connect = { type: "connect", addresses: this.#addresses } as const;
    await this.#caller.ask(connect, "done", answerTimeoutMs);
  }

  async sample(): Promise<readonly unknown[]> {
    return (await this.#caller.ask({ type: "sample" }, "sample", runSlackMs)).answers;
  }

  async audit(): Promise<void> {
    await this.#caller.ask({ type: "audit" }, "done", runSlackMs);
  }

  async prepare(load: Load): Promise<void> {
    await this.#caller.ask(
      { type: "prepare", load },
      "done",
      this.#options.timeoutMs ?? prepareTimeoutMs,
    );
  }

  async run(load: Load, timing: Timing): Promise<Measurement> {
    const {
      weighedAfterMs,
      timesBlocks = false,
      followsPause,
    } = load.type === "closed" ? load : {};
    // V8 keeps an unused hidden type for two more collections, and each weighing makes two.
    if (followsPause) for (let count = 0; count < 2; count++) await this.#bytes();
    if (timesBlocks) {
      await this.#takeLongestBlockMs();
      const measurement = await this.#runOn(this.#servers, load, timing);
      return { ...measurement, longestBlockMs: await this.#takeLongestBlockMs() };
    }
    if (weighedAfterMs === undefined) return this.#runOn(this.#servers, load, timing);
    const bytesBefore = await this.#bytes();
    const measurement = await this.#runOn(this.#servers, load, timing);
    await pause(weighedAfterMs);
    const bytes = ((await this.#bytes()) - bytesBefore) / measurement.callsInAll;
    return { ...measurement, bytesPerKey: bytes - keyBytes - valueBytes };
  }

  /** As `run`, but kills the server that leads the first key as soon as calls are measured. */
  async runWithKill(load: Load, timing: Timing): Promise<Measurement> {
    const leader = await this.#leaderOf(keyOf(0));
    const survivors = this.#servers.filter((server) => server !== leader);
    const killed = pause(timing.warmUpMs + killAfterMs).then(() => leader.kill());
    const [measurement] = await Promise.all([this.#runOn(survivors, load, timing), killed]);
    return measurement;
  }

  /** Waits, and returns how much of one core the servers have used meanwhile. */
  async percentOfCore(ms: number): Promise<number> {
    const beforeUs = await timeUs(this.#servers);
    await pause(ms);
    return (100 * ((await timeUs(this.#servers)) - beforeUs)) / (ms * 1_000);
  }

  /** The mean of the servers' heaps and buffers, after they have collected their garbage. */
  async bytesPerServer(): Promise<number> {
    return (await this.#bytes()) / this.#servers.length;
  }

  /** The processes of one role. */
  pids(role: HostArguments["role"]): readonly number[] {
    return (role === "client" ? [this.#caller] : this.#servers).map(({ pid }) => pid);
  }

  async end(): Promise<void> {
    await this.#client?.end();
    await this.#endServers();
  }

  async #runOn(servers: readonly HostProcess[], load: Load, timing: Timing): Promise<Measurement> {
    const serversBefore = await timesUs(servers);
    const clientBefore = await timeUs([this.#caller]);
    const isCounted = load.type === "closed" && load.callCount !== undefined;
    const slackMs = this.#options.timeoutMs ?? (isCounted ? countedTimeoutMs : runSlackMs);
    const timeoutMs = timing.warmUpMs + timing.measureMs + slackMs;
    const { result } = await this.#caller.ask({ type: "run", load, timing }, "result", timeoutMs);
    for (const server of servers) await server.ask({ type: "finish" }, "done", slackMs);
    const clientUs = (await timeUs([this.#caller])) - clientBefore;
    const serversUs = (await timesUs(servers)).map((us, index) => us - serversBefore[index]!);
    await this.#caller.ask({ type: "check" }, "done", slackMs);
    const calls = Math.max(1, result.callsInAll);
    return {
      ...result,
      clientUsPerCall: clientUs / calls,
      serverUsPerCall: sum(serversUs) / calls,
      busiestUsPerCall: Math.max(0, ...serversUs) / calls,
      startMs: this.#startMs,
      startCpuMs: this.#startCpuMs,
    };
  }

  get #caller(): HostProcess {
    if (this.#client === undefined) throw new Error(`${this.#subject} has no client yet`);
    return this.#client;
  }

  get #addresses(): readonly string[] {
    return this.#servers.map(({ address }) => address);
  }

  async #startServers(): Promise<void> {
    const begunAt = performance.now();
    this.#servers = [];
    for (let started = 0; started < serverCountOf(this.#subject); started++) {
      const server = await this.#startProcess("server", this.#addresses);
      this.#servers = [...this.#servers, server];
    }
    this.#readyAt = performance.now();
    this.#startMs = this.#readyAt - begunAt;
    this.#startCpuMs = (await timeUs(this.#servers)) / 1_000;
  }

  async #endServers(): Promise<void> {
    // The last one may be linked to those before it.
    for (const server of this.#servers.toReversed()) await server.end();
    this.#servers = [];
  }

  #startProcess(role: HostArguments["role"], addresses: readonly string[]): Promise<HostProcess> {
    // One server and one client: a core for each, or the scheduler puts both on one every other time.
    const isPinned =
      serverCountOf(this.#subject) === 1 && this.#options.sharesCores !== true && canPin();
    const core = role === "server" ? 0 : 1;
    return HostProcess.start({
      role,
      subject: this.#subject,
      addresses,
      ...this.#options,
      core: isPinned ? core : undefined,
    });
  }

  async #leaderOf(key: string): Promise<HostProcess> {
    for (const server of this.#servers) {
      const { leads } = await server.ask({ type: "leads", key }, "leads", answerTimeoutMs);
      if (leads) return server;
    }
    throw new Error(`no server of ${this.#subject} leads ${key}`);
  }

  async #takeLongestBlockMs(): Promise<number> {
    const asked = this.#servers.map((server) => server.ask({ type: "block" }, "block", runSlackMs));
    return Math.max(...(await Promise.all(asked)).map(({ ms }) => ms));
  }

  async #bytes(): Promise<number> {
    let bytes = 0;
    for (const server of this.#servers) {
      bytes += (await server.ask({ type: "memory" }, "memory", runSlackMs)).bytes;
    }
    return bytes;
  }
}

const keyBytes = keyOf(newKeysFrom).length;
/** Of a counter. */
const valueBytes = 8;
/** So that the kill is within what is measured. */
const killAfterMs = 100;

async function timeUs(hosts: readonly HostProcess[]): Promise<number> {
  return sum(await timesUs(hosts));
}

async function timesUs(hosts: readonly HostProcess[]): Promise<number[]> {
  const times: number[] = [];
  for (const host of hosts) {
    times.push((await host.ask({ type: "processor-time" }, "processor-time", answerTimeoutMs)).us);
  }
  return times;
}

function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}

function canPin(): boolean {
  if (availableParallelism() < 2) return false;
  return spawnSync("taskset", ["-c", "0,1", "true"]).status === 0;
}
