/**
 * A process that a bench started (`host.ts`), seen from the one that started it. It runs a bundle:
 * plain JavaScript, as users run it, and as fast as file by file. tsx would put its own code around
 * every inner function.
 */
import { spawn, type ChildProcess } from "node:child_process";
import type { HostArguments, HostReport, HostRequest } from "./host-messages.ts";
import { isScaleOut, versionOf, type SubjectName } from "./subjects.ts";
import { programOf } from "./versions.ts";

/** Some servers load their data before they are ready. */
const startTimeoutMs = 900_000;

export interface HostProcessOptions extends HostArguments {
  /** The processor that it may use; `undefined` for any. */
  readonly core: number | undefined;
  /** Where it writes a profile of the processor, if anywhere. */
  readonly profileFolder: string | undefined;
}

export class HostProcess {
  readonly #child: ChildProcess;
  readonly #name: string;
  readonly #ended: Promise<string>;
  #address = "";

  private constructor(script: string, options: HostProcessOptions) {
    const { core, profileFolder, role, subject, addresses, functionsFile, smoke = false } = options;
    const node = [
      process.execPath,
      "--enable-source-maps",
      ...(role === "server" ? serverFlagsOf(subject) : []),
      ...(profileFolder === undefined
        ? []
        : [
            "--cpu-prof",
            `--cpu-prof-dir=${profileFolder}`,
            `--cpu-prof-name=${profileName(options)}`,
          ]),
      script,
      JSON.stringify({ role, subject, addresses, functionsFile, smoke } satisfies HostArguments),
    ];
    const command = core === undefined ? node : ["taskset", "-c", String(core), ...node];
    this.#name = `${subject} ${role}`;
    this.#child = spawn(command[0]!, command.slice(1), {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    this.#ended = new Promise((resolve) => {
      this.#child.once("exit", (code, signal) => {
        resolve(`${this.#name} ended with ${signal ?? `code ${String(code)}`}`);
      });
      this.#child.on("error", (error) => {
        resolve(`${this.#name} did not start: ${error.message}`);
      });
    });
  }

  /** Resolves when it serves, or is connected. */
  static async start(options: HostProcessOptions): Promise<HostProcess> {
    const script = await programOf("bench/lib/host.ts", versionOf(options.subject));
    const host = new HostProcess(script, options);
    try {
      host.#address = (await host.#next("ready", startTimeoutMs)).address;
    } catch (error) {
      await host.end();
      throw error;
    }
    return host;
  }

  get address(): string {
    return this.#address;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Asks for something; resolves with the report of that type. */
  ask<T extends HostReport["type"]>(
    request: HostRequest,
    type: T,
    timeoutMs: number,
  ): Promise<Extract<HostReport, { type: T }>> {
    const answer = this.#next(type, timeoutMs);
    this.#child.send(request);
    return answer;
  }

  /** At once, as if it had crashed. */
  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#ended;
  }

  async end(): Promise<void> {
    if (this.#child.connected) this.#child.send({ type: "end" } satisfies HostRequest);
    const giveUp = setTimeout(() => this.#child.kill("SIGKILL"), 5_000);
    await this.#ended;
    clearTimeout(giveUp);
  }

  #next<T extends HostReport["type"]>(
    type: T,
    timeoutMs: number,
  ): Promise<Extract<HostReport, { type: T }>> {
    return new Promise((resolve, reject) => {
      const done = (): void => {
        clearTimeout(timer);
        this.#child.off("message", take);
      };
      const take = (report: HostReport): void => {
        if (report.type === "failed") {
          done();
          reject(new Error(`${this.#name}: ${report.message}`));
        }
        if (report.type !== type) return;
        done();
        resolve(report as Extract<HostReport, { type: T }>);
      };
      const timer = setTimeout(() => {
        done();
        reject(new Error(`${this.#name}: no ${type} within ${timeoutMs} ms`));
      }, timeoutMs);
      this.#child.on("message", take);
      void this.#ended.then((how) => {
        done();
        reject(new Error(how));
      });
    });
  }
}

function profileName({ subject, role, addresses }: HostProcessOptions): string {
  return `${subject}-${role}-${addresses.length}.cpuprofile`;
}

/** The flags of Node.js for a subject's servers. */
function serverFlagsOf(name: SubjectName): readonly string[] {
  // While a node waits for its turn, V8 would shrink its heap and drop compiled code. A web
  // application then needs several repetitions to warm up again.
  return isScaleOut(name) ? ["--no-memory-reducer"] : [];
}
