/** Creates a project from a template of the packed package, and runs it by its own scripts. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { parseEnv } from "node:util";
import type { Page } from "playwright-core";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { copiesMade } from "../../src/cli/dev/copies-made.ts";
import type { NodeStatus } from "../../src/node/status.ts";
import { runNode, runNpm } from "../support/run-command.ts";
import type { Project } from "./project.ts";

/** Creates the project outside any other, so that it has only the packages that it asks for. */
export async function initTemplate({ folder, packed }: Project, template: string): Promise<string> {
  const cwd = path.join(folder, `../${template}-app`);
  const init = ["init", cwd, "--template", template, "--no-install"];
  await runNode(["node_modules/latticework/dist/entry/cli.js", ...init], { cwd: folder });
  await runNpm(["install", "--prefer-offline", "--no-audit", packed.tarball], { cwd });
  assert.match(await runNpm(["test"], { cwd }), /pass [1-9]/);
  return cwd;
}

/** Runs an npm script that starts nodes, in a process group of its own, as a terminal does. */
export function runScript(
  args: string[],
  { cwd, secretsFile }: { cwd: string; secretsFile: string },
) {
  const env = { ...process.env, LATTICEWORK_PORT: "0", PORT: "0", NO_COLOR: "1" };
  const child = spawn("npm", ["run", ...args], { cwd, env, detached: true });
  let output = "";
  let isOver = false;
  // All its processes share standard error, which closes when the last has ended.
  const closed = once(child, "close").then(() => (isOver = true));
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => (output += text));

  async function printed(pattern: RegExp): Promise<string> {
    await until(`dev prints ${pattern.source}`, patienceMs, () => isOver || pattern.test(output));
    return pattern.exec(output)?.[1] ?? assert.fail(output);
  }
  const addresses = () => [...new Set(output.match(/(?<=ws:\/\/)\S+(?= +pid)/g))];
  async function ask<T>(route: string, address?: string): Promise<T> {
    const secrets = parseEnv(readFileSync(path.join(cwd, secretsFile), "utf8"));
    const response = await request(
      `admin/${route}`,
      secrets["OPERATOR_TOKEN"]!,
      undefined,
      address,
    );
    return (await response.json()) as T;
  }
  async function request(
    route: string,
    token: string,
    input?: object | string,
    address = addresses()[0]!,
  ): Promise<Response> {
    const response = await fetch(`http://${address}/${route}`, {
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      ...(input && { method: "POST", body: JSON.stringify(input) }),
    });
    return response.ok ? response : assert.fail(await response.text());
  }
  return {
    printed,
    output: () => output,
    request,
    /** Waits until a node can be killed safely. `dev` waits for that too, but not for long. */
    async untilCopied(): Promise<void> {
      const statuses = async () => {
        await pause(500); // a status lists every partition, so frequent ones slow the copying down
        return Promise.all(addresses().map((address) => ask<NodeStatus>("status", address)));
      };
      assert.equal(await copiesMade({ statuses, isOwn: () => true }, patienceMs), "whole");
    },
    /** Returns the process id of a key's primary. */
    async primaryOf(name: string): Promise<number> {
      const { primary } = await ask<{ primary: string }>(`where/${name}`);
      // A node that was restarted is listed again.
      return Number(await printed(new RegExp(`^[^]*${primary} +pid (\\d+)`)));
    },
    async pressCtrlC(): Promise<void> {
      process.kill(-child.pid!, "SIGINT");
      await until("all processes have ended", patienceMs, () => isOver);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      if (!isOver) process.kill(-child.pid!, "SIGKILL");
      await closed;
    },
  };
}

/** Fills the fields that have these labels, and presses Enter. */
export async function submit(page: Page, fields: Record<string, string>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) await page.getByLabel(label).fill(text);
  await page.keyboard.press("Enter");
}
