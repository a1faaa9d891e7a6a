/** Real processes that want the same folder. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

const program = `
  import { nodeFolder } from "./src/platform/node/node-folder.ts";
  process.stdin.setEncoding("utf8").on("data", async (path) => {
    console.log(await nodeFolder(path.trim()).hold().then(() => "held", ({ code }) => code));
  });`;

/** A process that tries to hold a folder when it is told to. */
class Holder {
  readonly #child;

  constructor(env: Readonly<Record<string, string>>) {
    this.#child = spawn(process.execPath, ["--import", "tsx", "-e", program], {
      cwd: new URL("../..", import.meta.url),
      env: { ...process.env, ...env },
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#child.stdout.setEncoding("utf8");
  }

  /** `held`, or the code of the error. */
  hold(folder: string): Promise<string> {
    this.#child.stdin.write(`${folder}\n`);
    return new Promise((resolve) => {
      this.#child.stdout.once("data", (text: string) => {
        resolve(text.trim());
      });
    });
  }

  kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    return new Promise((resolve) => {
      this.#child.once("close", () => {
        resolve();
      });
    });
  }
}

for (const [way, env] of [
  ["by a lock", {}],
  ["by a socket, where there are no commands,", { PATH: "" }],
] as const) {
  test(`a process holds a folder ${way} until it is killed`, async () => {
    const folder = await mkdtemp(path.join(tmpdir(), "latticework-hold-"));
    const [first, second] = [new Holder(env), new Holder(env)];
    assert.equal(await first.hold(folder), "held");
    assert.equal(await second.hold(folder), "EBUSY");
    await first.kill();
    assert.equal(await second.hold(folder), "held");
    assert.ok((await readdir(folder)).length <= 2, "what a killed process leaves is removed");
    await second.kill();
    await rm(folder, { recursive: true });
  });
}
