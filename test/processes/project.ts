/** A user's folder with files of functions, and nodes of the built command in it. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { AnyFunction } from "../../src/definition/function-definition.ts";
import { connect } from "../../src/entry/client.ts";
import { CliProcess, runCli, type Ended } from "../cli/cli-process.ts";
import { pickPorts } from "../support/pick-ports.ts";

export interface ProjectNode {
  readonly process: CliProcess;
  readonly address: string;
}

type Handle = Record<string, (input?: unknown) => Promise<unknown>>;

export class Project {
  readonly folder = mkdtempSync(path.join(tmpdir(), "latticework-project-"));
  /** More environment variables for the nodes. */
  env: Readonly<Record<string, string>> = {};
  readonly #ends: (() => unknown)[] = [];

  constructor(t: TestContext, files: Readonly<Record<string, string>>) {
    mkdirSync(this.at("node_modules"));
    symlinkSync(repositoryRoot, this.at("node_modules/latticework"));
    for (const [name, text] of Object.entries(files)) this.write(name, text);
    t.after(async () => {
      for (const end of this.#ends.reverse()) await end();
      rmSync(this.folder, { recursive: true, force: true });
    });
  }

  at(name: string): string {
    return path.join(this.folder, name);
  }

  write(name: string, text: string): void {
    mkdirSync(path.dirname(this.at(name)), { recursive: true });
    writeFileSync(this.at(name), text);
  }

  /** Runs before the folder is removed. */
  atEnd(end: () => unknown): void {
    this.#ends.push(end);
  }

  run(words: readonly string[], token = ""): Promise<Ended> {
    return runCli(words, { cwd: this.folder, env: { LATTICEWORK_TOKEN: token } });
  }

  /** Resolves when it is ready. */
  async start(...flags: readonly string[]): Promise<ProjectNode> {
    const words = ["start", "functions.mjs", "--port", "0", "--partitions", "32", ...flags];
    if (!flags.includes("--data-dir")) words.push("--in-memory");
    const node = new CliProcess(words, { cwd: this.folder, env: this.env });
    this.atEnd(() => (node.signal("SIGKILL"), node.ended));
    const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);
    return { process: node, address };
  }

  async startThree(...flags: readonly string[]): Promise<ProjectNode[]> {
    const ports = await pickPorts(3);
    const join = ports.flatMap((port) => ["--join", `ws://127.0.0.1:${port}`]);
    return Promise.all(
      ports.map((port) => this.start("--port", `${port}`, "--min-nodes", "3", ...join, ...flags)),
    );
  }

  /** Handles of `function/key`. */
  async connect(nodes: readonly { readonly address: string }[], auth?: string) {
    const addresses = nodes.map(({ address }) => address);
    const client = await connect<Record<string, AnyFunction>>({
      nodes: addresses,
      ...(auth && { auth }),
    });
    this.atEnd(() => client.close());
    const get = (name: string, key: string, options: object = {}) =>
      client.get(name, key).with({ timeoutMs: patienceMs, ...options }) as unknown as Handle;
    return Object.assign(get, { close: () => client.close() });
  }
}

export function httpOf({ address }: { readonly address: string }, page: string): string {
  return `${address.replace("ws", "http")}/${page}`;
}
