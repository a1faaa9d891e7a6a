/**
 * `latticework dev functions.ts`: a small cluster on this machine. Each node is a process, so that
 * one can be killed to see what happens.
 */
import path from "node:path";
import type { Stall } from "latticework/node";
import { printable } from "../../views/wording.ts";
import { consoleAddress } from "../console-address.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import type { Terminal } from "../terminal.ts";
import type { RunVerb } from "../verb.ts";
import type { Ending } from "../child-node.ts";
import { copiesMade, copiesWaitMsMax } from "./copies-made.ts";
import { planOf, type DevPlan } from "./dev-plan.ts";
import type { LocalVariables } from "./env-file.ts";
import { FileWatch } from "./file-watch.ts";
import type { News, Ready } from "./messages.ts";
import type { NodeProcess } from "./node-process.ts";
import { Supervisor, type Fate, type SupervisorEvents } from "./supervisor.ts";

const usualAddress = "ws://127.0.0.1:7400";

export const run: RunVerb = async (invocation, terminal) =>
  new Dev(await planOf(invocation), terminal).run();

/**
 * A running `latticework dev`: ties its nodes to file changes, process signals and the terminal.
 */
class Dev implements SupervisorEvents {
  readonly #plan: DevPlan;
  readonly #terminal: Terminal;
  readonly #nodes: Supervisor;
  readonly #watch: FileWatch;
  /**
   * The source files to watch. Files are never removed, because the latest load may not list them
   * all: it may have failed partway, or a handler may import a file later.
   */
  readonly #sources = new Set<string>();
  /** The warnings about the project that have been shown. */
  readonly #warnings = new Set<string>();
  /** What was last said about `.env.local`. Every node reports it at every reload. */
  #localEffects = "";
  #reloads: Promise<void> = Promise.resolve();
  #signalCount = 0;

  constructor(plan: DevPlan, terminal: Terminal) {
    this.#plan = plan;
    this.#terminal = terminal;
    this.#nodes = new Supervisor(plan, this);
    this.#watch = new FileWatch(
      () => {
        this.#reloadSoon();
      },
      ({ message }) => {
        this.#say("yellow", `cannot watch for changes: ${message}`);
      },
    );
  }

  async run(): Promise<ExitCode> {
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      process.on(signal, () => {
        this.#signalled();
      });
    }
    // Files saved during startup are reloaded once the nodes are ready.
    this.#reloads = this.#start();
    const failure = await this.#nodes.finished;
    this.#watch.close();
    if (failure === undefined) return this.#signalCount > 1 ? exitCodes.failed : exitCodes.ok;
    this.#say("red", `a node exited (${String(failure)}) during startup`);
    return typeof failure === "number" && failure !== 0 ? (failure as ExitCode) : exitCodes.failed;
  }

  async #start(): Promise<void> {
    const ready = await this.#nodes.start();
    if (ready === undefined) return;
    await this.#awaitCopies();
    if (!this.#nodes.isEnding) this.#announce(ready);
  }

  #announce({ functions, example, address }: Ready): void {
    const terminal = this.#terminal;
    const { file, nodes, routesPort } = this.#plan;
    const { serving } = this.#nodes;
    const where = nodes.length === 1 ? "one node" : `${nodes.length} nodes`;
    this.#say(
      "green",
      `${terminal.paint("bold", functions.join(", "))} on ${where}; ` +
        `save ${path.basename(file)} to reload, Ctrl-C to stop`,
    );
    for (const each of serving) this.#list(each.address, each.node);
    const first = serving[0]?.address ?? address;
    if (routesPort !== undefined) terminal.comment(`  routes   http://127.0.0.1:${routesPort}`);
    terminal.comment(`  console  ${consoleAddress(first)}`);
    terminal.next([...example, ...(first === usualAddress ? [] : ["--node", first])]);
  }

  #list(address: string, { pid }: NodeProcess): void {
    this.#terminal.result({ address, pid }, () => `  ${address}  pid ${pid}`);
  }

  async #awaitCopies(): Promise<void> {
    const copies = await copiesMade(this.#nodes);
    if (copies === "whole" || this.#nodes.serving.length === 0) return;
    const waited = `after ${copiesWaitMsMax / 1_000} s`;
    this.#say(
      "yellow",
      copies === "lacking"
        ? `Some keys still lack copies ${waited}, so killing a node may lose state. ` +
            "latticework status shows when they are complete."
        : `Some keys still have no node ${waited}. If all their copies died before new ones ` +
            "were made, they are lost: press Ctrl-C and start dev again.",
    );
  }

  heard(news: News): void {
    if (this.#nodes.isEnding) return;
    if (news.type === "found") {
      this.#watch.soon();
      return;
    }
    if (news.type === "stall") {
      this.#stalled(news.stall);
      return;
    }
    if (news.type === "warning") {
      if (!this.#warnings.has(news.warning)) this.#say("yellow", printable(news.warning));
      this.#warnings.add(news.warning);
      return;
    }
    if (news.type === "local-variables") {
      this.#nameLocals(news);
      return;
    }
    for (const file of news.files) this.#sources.add(file);
    this.#watch.follow([...this.#sources]);
  }

  /** Names the variables that come from `.env.local`, but never a value, since it may be a secret. */
  #nameLocals({ overriding, added }: LocalVariables): void {
    const effects = [
      ...(overriding.length > 0 ? [`overrides ${overriding.join(", ")} of .env`] : []),
      ...(added.length > 0 ? [`sets ${added.join(", ")}`] : []),
    ].join(", and ");
    if (effects !== "" && effects !== this.#localEffects)
      this.#say(overriding.length > 0 ? "yellow" : "green", `.env.local ${printable(effects)}`);
    this.#localEffects = effects;
  }

  /** Reports a call that blocks its node. The stack trace is in the node's log. */
  #stalled({ phase, function: name, key, operation }: Stall): void {
    const call = printable(`${name}/${key} ${operation}`);
    if (phase === "began") {
      const next = "If it is an endless loop, save a fix, and the node restarts with it.";
      this.#say("red", `${call} is blocking its node\n  ${next}`);
    } else if (phase === "exit") {
      this.#say("red", `${call} has not ended by its deadline, so its node is killed`);
    } else this.#say("green", `${call} has ended`);
  }

  ended(address: string, how: Ending, fate: Fate, isLast: boolean): void {
    if (fate === "drained") {
      this.#say("yellow", `${address} was drained, and is not restarted`);
      return;
    }
    const cause = how === 0 ? "" : ` (${String(how)})`;
    const next = fate === "restarts" ? "restarting it" : "it restarts when you save a working file";
    this.#say("yellow", `${address} exited${cause}; ${next}`);
    if (isLast && !this.#plan.hasDisks && this.#plan.join.length === 0) {
      this.#terminal.comment(
        "  No node is left, so the state is lost. --data-dir keeps it on disk.",
      );
    } else if (!isLast) this.#terminal.comment("  Wait for it before you kill another one.");
  }

  restarted(address: string, node: NodeProcess, isStale: boolean): void {
    if (isStale) this.#reloadSoon();
    void this.#awaitCopies().then(async () => {
      const status = await node.status();
      if (status === undefined || this.#nodes.isEnding) return;
      const isResting = status.members.some(({ id, resting }) => id === status.node && resting);
      if (!isResting) this.#say("green", `${address} is back`);
      else
        this.#say(
          "yellow",
          `${address} is back, but holds no copies for now: it crashed too often`,
        );
      this.#list(address, node);
    });
  }

  #reloadSoon(): void {
    this.#reloads = this.#reloads.then(async () => {
      const answer = await this.#nodes.reload();
      if (answer === undefined || this.#nodes.isEnding) return;
      const { problem, warnings } = answer;
      const reloaded = `${path.basename(this.#plan.file)} reloaded`;
      if (problem !== undefined) {
        this.#say(
          "red",
          `${problem}\n  The nodes keep running the previous version of your functions.`,
        );
      } else if (warnings.length === 0) this.#say("green", `${reloaded}; the state is kept`);
      else this.#say("yellow", [`${reloaded}, but`, ...warnings].join("\n  "));
    });
  }

  /** Handles a termination signal: the first stops the nodes gracefully, the second kills them. */
  #signalled(): void {
    this.#signalCount += 1;
    if (this.#signalCount > 1) {
      this.#nodes.kill();
      return;
    }
    this.#nodes.leave();
    this.#terminal.comment("Stopping the nodes; press Ctrl-C again to stop them immediately");
  }

  #say(colour: "green" | "yellow" | "red", text: string): void {
    this.#terminal.comment(`${this.#terminal.paint(colour, colour === "red" ? "✖" : "●")} ${text}`);
  }
}
