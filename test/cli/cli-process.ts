/** The command line as a process, as a shell starts it. */
import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";

export interface Ended {
  /** The exit code, or the signal that ended it. */
  readonly how: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Surroundings {
  /** Another version of the command. @default today's */
  readonly file?: string;
  readonly cwd?: string;
  /** What is piped into the command. */
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** The file that `npx latticework` runs. */
export const program = path.join(repositoryRoot, "dist/entry/cli.js");

export class CliProcess {
  readonly ended: Promise<Ended>;
  readonly #child: ChildProcess;
  readonly #words: readonly string[];
  #stdout = "";
  #stderr = "";
  #isOver = false;
  #heard = (): void => undefined;

  constructor(
    words: readonly string[],
    { file = program, cwd, env = {}, input }: Surroundings = {},
  ) {
    this.#words = words;
    // Of the shell that runs the tests, nothing is wanted that changes what is printed.
    const { NODE_TEST_CONTEXT: _context, npm_command: _npm, ...inherited } = process.env;
    const child = spawn(process.execPath, [file, ...words], {
      cwd,
      env: { ...inherited, ...env },
      stdio: "pipe",
    });
    child.stdin.end(input);
    this.#child = child;
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.#stdout += text;
      this.#heard();
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr += text;
      this.#heard();
    });
    this.ended = new Promise((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (code, signal) => {
        this.#isOver = true;
        resolve({ how: signal ?? code ?? 1, stdout: this.#stdout, stderr: this.#stderr });
        this.#heard();
      });
    });
  }

  /** All that it has said so far. */
  get output(): string {
    return this.#stdout + this.#stderr;
  }

  /** Resolves when it has said something that matches. */
  async said(pattern: RegExp): Promise<RegExpExecArray> {
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), patienceMs);
    try {
      for (;;) {
        const found = pattern.exec(this.output);
        if (found !== null) return found;
        if (this.#isOver)
          throw new Error(
            `${this.#words.join(" ")} never said ${String(pattern)}:\n${this.output}`,
          );
        await new Promise<void>((resolve) => (this.#heard = resolve));
      }
    } finally {
      clearTimeout(timer);
    }
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }
}

/** Runs a command to its end. Whatever the test expects of it, it must not fail without a word. */
export async function runCli(
  words: readonly string[],
  surroundings?: Surroundings,
): Promise<Ended> {
  const ended = await new CliProcess(words, surroundings).ended;
  const { how, stdout, stderr } = ended;
  assert.ok(how === 0 || stdout + stderr !== "", `${words.join(" ")} ended with ${how} in silence`);
  return ended;
}
