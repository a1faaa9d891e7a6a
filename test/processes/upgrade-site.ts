/** Nodes `n0`, `n1` … on fixed ports, each of which runs any version, and their operator. */
import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { transformSync } from "esbuild";
import type { Functions as AnyFunctions } from "latticework";
import type { Client, connect } from "latticework/client";
import type { NodeStatus } from "latticework/node";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { Overview } from "../../src/views/views.ts";
import { CliProcess, type Ended } from "../cli/cli-process.ts";
import { buildRelease, lastRelease, releases } from "../support/last-release.ts";
import { pickPorts } from "../support/pick-ports.ts";
import type * as bank from "./functions/upgraded-bank.ts";
import type { Attempt } from "./functions/upgraded-orders.ts";
import type { wallet } from "./functions/upgraded-wallet.ts";

/** An earlier release, the last one, or this checkout. */
export type Version = keyof typeof releases | "old" | "new";
type Functions = bank.Functions & { wallet: typeof wallet };
export type SiteClient = Client<Functions>;

export interface SiteOptions {
  /** The earlier release that the test runs, if it is not the last. */
  readonly release?: Exclude<Version, "new">;
  readonly hasDisks: boolean;
  readonly hasBucket?: boolean;
  /** Whether deploys include `upgraded-wallet.ts`, which needs 0.5.0 or later. */
  readonly hasWallets?: boolean;
  /** Leave it out for the prerelease, which always has 1,024. */
  readonly partitionCount?: number;
  /** Matches the problems that a test causes on purpose. The cluster counts as whole despite them. */
  readonly expectedTrouble?: RegExp;
}

export class Site {
  readonly #folder = mkdtempSync(path.join(tmpdir(), "latticework-upgrade-"));
  readonly #options: SiteOptions;
  readonly #packages: ReadonlyMap<Version, string>;
  readonly #ports: readonly number[];
  readonly #launched: CliProcess[] = [];
  readonly #clients: Pick<SiteClient, "close">[] = [];
  readonly #nodes = new Map<number, CliProcess>();
  /** The output of nodes that ended without being stopped. */
  readonly #ended: string[] = [];

  private constructor(
    options: SiteOptions,
    built: ReadonlyMap<Version, string>,
    ports: readonly number[],
  ) {
    this.#options = options;
    this.#packages = built;
    this.#ports = ports;
    for (const [version, folder] of built) writeProject(path.join(this.#folder, version), folder);
  }

  static async open(t: TestContext, options: SiteOptions): Promise<Site> {
    const site = new Site(
      options,
      await buildPackages(options.release ?? "old"),
      await pickPorts(4),
    );
    t.after(async () => {
      await Promise.all(site.#clients.map((client) => client.close()));
      for (const child of site.#launched) child.signal("SIGKILL");
      await Promise.all(site.#launched.map(({ ended }) => ended));
      rmSync(site.#folder, { recursive: true });
    });
    return site;
  }

  /** The URL of the nodes' bucket, if they have one. */
  get bucket(): string {
    return pathToFileURL(path.join(this.#folder, "bucket")).href;
  }

  get hasWallets(): boolean {
    return this.#options.hasWallets === true;
  }

  dataDir(at: number): string {
    return path.join(this.#folder, `n${at}`);
  }

  /** Starts nodes one after the other, and waits for their copies. */
  async add(version: Version, ...which: readonly number[]): Promise<void> {
    for (const at of which) {
      this.start(version, at);
      await this.whole(at);
    }
  }

  /** Stops all nodes at once, and starts them with another version. */
  async restartAll(version: Version, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const all = [...this.#nodes.keys()];
    await Promise.all(all.map((at) => this.stop(at, signal)));
    for (const at of all) this.start(version, at, this.joining(...all));
    await this.whole(all[0]!);
  }

  /** Launches a node that must run until it is stopped. */
  start(version: Version, at: number, flags?: readonly string[]): void {
    const node = this.launch(version, at, flags);
    this.#nodes.set(at, node);
    void node.ended.then(() => this.#nodes.get(at) === node && this.#ended.push(node.output));
  }

  /** Launches a node that may exit. Unless it is given flags, it joins the running nodes. */
  launch(version: Version, at: number, flags?: readonly string[]): CliProcess {
    const { hasDisks, hasBucket = false, partitionCount } = this.#options;
    const words = ["start", "functions.mjs", "--id", `n${at}`, "--port", `${this.#ports[at]!}`];
    if (hasDisks) words.push("--data-dir", this.dataDir(at));
    else if (version === "new") words.push("--in-memory");
    if (hasBucket) words.push("--bucket", this.bucket, "--bucket-every", "3s");
    if (partitionCount !== undefined) words.push("--partitions", `${partitionCount}`);
    if (version !== "prerelease") words.push("--accept-deploys");
    return this.#spawn(version, [...words, ...(flags ?? this.joining(...this.#nodes.keys()))]);
  }

  joining(...others: readonly number[]): string[] {
    return others.flatMap((at) => ["--join", this.#address(at)]);
  }

  /** Stops counting a node as part of the cluster, and returns its process. */
  release(at: number): CliProcess {
    const node = this.#nodes.get(at)!;
    this.#nodes.delete(at);
    return node;
  }

  stop(at: number, signal: NodeJS.Signals = "SIGTERM"): Promise<Ended> {
    const node = this.release(at);
    node.signal(signal);
    return node.ended;
  }

  /** Runs a version's command line against a node. */
  run(version: Version, at: number, ...words: readonly string[]): Promise<Ended> {
    return this.#spawn(version, [...words, "--node", this.#address(at)]).ended;
  }

  /** Runs a command that must succeed, and resolves with its standard output. */
  async succeed(version: Version, at: number, ...words: readonly string[]): Promise<string> {
    const { how, stdout, stderr } = await this.run(version, at, ...words);
    assert.equal(how, 0, stdout + stderr);
    return stdout;
  }

  /** Deploys an edition of the bank. The command succeeds only if every node runs it. */
  async deploy(version: Version, at: number, edition: string): Promise<void> {
    const code = `import { functionsOf } from "./upgraded-bank.ts";
      ${this.hasWallets ? 'import * as more from "./upgraded-wallet.ts"' : "const more = {}"};
      export const functions = { ...functionsOf("${edition}"), ...more };`;
    writeFileSync(path.join(this.#folder, version, "deployed.ts"), code);
    await this.succeed(version, at, "deploy", "deployed.ts");
  }

  /** Imports an entry point of a version's package. */
  entry<T>(version: Version, name: string): Promise<T> {
    const file = path.join(this.#packages.get(version)!, `dist/entry/${name}.js`);
    return import(pathToFileURL(file).href) as Promise<T>;
  }

  url(at: number): string {
    return `http://127.0.0.1:${this.#ports[at]!}`;
  }

  /** Connects a version's client to the running nodes or to one of them, until the test ends. */
  async connect<F extends AnyFunctions = Functions>(
    version: Version,
    only?: number,
  ): Promise<Client<F>> {
    const library = await this.entry<{ connect: typeof connect }>(version, "client");
    const direct = only === undefined;
    const nodes = (direct ? [...this.#nodes.keys()] : [only]).map((at) => this.#address(at));
    const client = await library.connect<F>({ nodes, direct, timeoutMs: patienceMs });
    this.#clients.push(client);
    return client;
  }

  /** Returns the attempts of the orders' steps that have begun on any node. */
  attempts(): Attempt[] {
    const file = path.join(this.#folder, "attempts.jsonl");
    const lines = readFileSync(file, { encoding: "utf8", flag: "a+" }).split("\n");
    return lines.slice(0, -1).map((line) => JSON.parse(line) as Attempt);
  }

  /** Waits until a running node has logged something. */
  logged(at: number, pattern: RegExp): Promise<void> {
    return this.until(`n${at} logs ${pattern.source}`, () =>
      pattern.test(this.#nodes.get(at)!.output),
    );
  }

  /** Waits until a node finds that every running node has a copy of everything, as `status` would. */
  async whole(at: number): Promise<Overview> {
    const { partitionCount = 1_024, expectedTrouble } = this.#options;
    const url = `${this.url(at)}/admin/overview`;
    let view: Overview | undefined;
    await this.until(`n${at} finds the cluster whole`, async () => {
      const answer = await fetch(url).catch(() => undefined);
      view = answer?.ok === true ? ((await answer.json()) as Overview) : undefined;
      const full = view?.nodes.filter(({ holds }) => holds === partitionCount);
      const isWell = view?.troubles.every(({ what }) => expectedTrouble?.test(what) === true);
      return isWell === true && full?.length === this.#nodes.size;
    });
    return view!;
  }

  /** Waits until a node finds that the bucket holds all that has happened so far. */
  saved(at: number): Promise<void> {
    const since = performance.now();
    return this.until("the bucket has caught up", async () => {
      const elapsedMs = performance.now() - since;
      return (await this.whole(at)).bucket!.lagMs < elapsedMs;
    });
  }

  /** Waits until no running node has a send left to deliver. */
  sendsArrived(): Promise<void> {
    return this.until("all sends have arrived", async () => {
      for (const at of this.#nodes.keys()) {
        const answer = await fetch(`${this.url(at)}/admin/status`);
        if (((await answer.json()) as NodeStatus).outboxDepth > 0) return false;
      }
      return true;
    });
  }

  /** Waits for a condition, and fails as soon as a node has ended by itself. */
  until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    return until(what, patienceMs, () => {
      assert.deepEqual(this.#ended, []);
      return holds();
    });
  }

  #address(at: number): string {
    return `ws://127.0.0.1:${this.#ports[at]!}`;
  }

  #spawn(version: Version, words: readonly string[]): CliProcess {
    const file = path.join(this.#packages.get(version)!, "dist/entry/cli.js");
    const child = new CliProcess(words, { file, cwd: path.join(this.#folder, version) });
    this.#launched.push(child);
    return child;
  }
}

async function buildPackages(release: Exclude<Version, "new">): Promise<Map<Version, string>> {
  const earlier = await buildRelease(release === "old" ? lastRelease : releases[release]);
  return new Map([
    [release, earlier],
    ["new", repositoryRoot],
  ]);
}

/** Writes a user's project that has the functions, and one version of the package installed. */
function writeProject(folder: string, installed: string): void {
  mkdirSync(path.join(folder, "node_modules"), { recursive: true });
  symlinkSync(installed, path.join(folder, "node_modules/latticework"));
  cpSync(path.join(import.meta.dirname, "functions"), folder, { recursive: true });
  const source = readFileSync(path.join(folder, "upgraded.ts"), "utf8");
  writeFileSync(path.join(folder, "functions.mjs"), transformSync(source, { loader: "ts" }).code);
}
