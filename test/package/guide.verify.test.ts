/**
 * Follows the guide as a reader does, from the package file alone. A comment below a command is part
 * of its output. A block marked `terminal=NAME` keeps running until the next of that name, and one
 * with any other mark is skipped.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { visitPage } from "../support/open-page.ts";
import type { Block } from "../support/read-snippets.ts";
import { requires } from "../support/requires.ts";
import { Project } from "./project.ts";
import { guidePages, textAfter } from "./read-guide.ts";
import { placeOnFreePorts } from "./write-pages.ts";

test("the guide's commands print what it says", requires("chromium"), async (t) => {
  const project = await Project.create();
  t.after(() => project.remove());
  const folder = path.join(project.folder, "../reader");
  cpSync(project.packed.tarball, path.join(folder, path.basename(project.packed.tarball)));
  const place = await placeOnFreePorts();
  await using reader = new Reader(folder, place("7400"));
  for (const { name, blocks } of guidePages) {
    for (const block of blocks) await reader.follow({ ...block, code: place(block.code) });
    if (name === "4-live-page.md") await vote(/http:\/\/localhost\S+#\S+/.exec(reader.output)![0]);
  }
  assert.match(reader.terminals.get("terminal=chat")!.output, /"Which film\?","votes":{"Up":1}/);
});

async function vote(url: string): Promise<void> {
  await using open = await visitPage(url);
  open.page.setDefaultTimeout(patienceMs);
  for (const text of ["sea: 0", "sea: 1", "you have already voted"])
    await open.page.getByText(text).click();
}

class Reader {
  readonly terminals = new Map<string, ReturnType<typeof startShell>>();
  output = "";
  #cwd: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(folder: string, port: string) {
    this.#cwd = folder;
    this.#env = {
      ...process.env,
      NODE_TEST_CONTEXT: undefined,
      NO_COLOR: "1",
      npm_config_prefer_offline: "true",
      npm_config_audit: "false",
      LATTICEWORK_NODE: `ws://127.0.0.1:${port}`,
      LATTICEWORK_PORT: port,
      // Further nodes of `dev` would take the next ports, which may be in use.
      LATTICEWORK_NODES: "1",
    };
  }

  async follow(block: Block): Promise<void> {
    if (block.name !== undefined) {
      const file = path.join(this.#cwd, block.name);
      const text = textAfter(block, () => readFileSync(file, "utf8"));
      writeFileSync(file, text);
    } else if (block.language === "sh") {
      for (const [, command = "", expected] of block.code.matchAll(/^(.+)\n(?:# (.+)\n)?/gm))
        await this.#enter(command, block.mark, expected);
    }
  }

  async #enter(command: string, mark: string, expected: string | undefined): Promise<void> {
    if (command.startsWith("cd ")) this.#cwd = path.join(this.#cwd, command.slice("cd ".length));
    else if (command.startsWith("export ")) {
      const printed = await this.#run(command.replace("export", "echo"));
      for (const [, name = "", value] of printed.matchAll(/^(\w+)=(.*)/gm)) this.#env[name] = value;
    } else if (mark.startsWith("terminal=")) {
      await this.terminals.get(mark)?.stop("SIGINT");
      const shell = startShell(command, this.#cwd, this.#env);
      this.terminals.set(mark, shell);
      await until(`${command} prints its address`, patienceMs, () => {
        assert.ok(!shell.isOver, shell.output);
        return /(ws|http):\/\//.test(shell.output);
      });
    } else if (mark === "") this.output += await this.#run(command, expected);
  }

  /** Repeats a command until it works, because a reload or a task may still be under way. */
  async #run(command: string, expected?: string): Promise<string> {
    const giveUpAt = Date.now() + patienceMs;
    for (let pauseMs = 1_000; ; pauseMs *= 2) {
      const shell = startShell(command, this.#cwd, this.#env);
      const [code] = await shell.closed;
      if (expected === undefined ? code === 0 : shell.output.includes(expected))
        return shell.output;
      assert.ok(Date.now() < giveUpAt, `${command} printed:\n${shell.output}`);
      await sleep(pauseMs);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const shell of this.terminals.values()) await shell.stop("SIGKILL");
  }
}

/** Runs a command in a process group of its own, as a terminal does. */
function startShell(command: string, cwd: string, env: NodeJS.ProcessEnv) {
  // Starting npx takes longer than most of the commands.
  const direct = command.replaceAll(/npx (?=\w)/g, "node_modules/.bin/");
  const child = spawn(direct, { cwd, env, shell: true, detached: true });
  const shell = {
    output: "",
    isOver: false,
    closed: once(child, "close") as Promise<unknown[]>,
    async stop(signal: NodeJS.Signals): Promise<void> {
      if (!shell.isOver) process.kill(-child.pid!, signal);
      await shell.closed;
    },
  };
  child.once("close", () => (shell.isOver = true));
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => (shell.output += text));
  return shell;
}
