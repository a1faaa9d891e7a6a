/** Keeps the nodes of `dev` running: starts them, restarts those that die, and ends them all. */
import type { NodeStatus } from "latticework/node";
import { emptySlot, hasProcess, type Ending, type NodeSlot } from "../child-node.ts";
import type { WatchedNodes } from "./copies-made.ts";
import type { DevPlan } from "./dev-plan.ts";
import { removeDevRecord, writeDevRecord } from "./dev-record.ts";
import type { News, Ready, Reloaded } from "./messages.ts";
import { NodeProcess } from "./node-process.ts";

/**
 * After this many consecutive crashes soon after starting, a node is not restarted until a file
 * changes.
 */
const crashesMax = 5;
const steadyMs = 10_000;
/**
 * How long nodes get to shut down before they are killed. They get longer if they joined an outside
 * cluster, because handing their partitions over to it may take 30 s.
 */
const leaveMsMax = { alone: 5_000, joined: 35_000 };

/** What happens to a node that has ended. `waits` means that it restarts when a file changes. */
export type Fate = "restarts" | "waits" | "drained";

export interface SupervisorEvents {
  heard(news: News): void;
  /** Reports that a node's process has ended. @param isLast whether no other node is serving */
  ended(address: string, how: Ending, fate: Fate, isLast: boolean): void;
  /**
   * Reports that a node is serving again.
   * @param isStale whether a file changed while the node was starting
   */
  restarted(address: string, node: NodeProcess, isStale: boolean): void;
}

interface Slot extends NodeSlot<NodeProcess, Ready> {
  readonly words: readonly string[];
  readonly port: number;
  fate: Fate;
  /** Whether the node's last process was killed because it could not reload. */
  wasReplaced: boolean;
}

export class Supervisor implements WatchedNodes {
  readonly #plan: DevPlan;
  readonly #events: SupervisorEvents;
  readonly #slots: readonly Slot[];
  #phase: "starting" | "running" | "ending" = "starting";
  /**
   * Whether the nodes refused the last reload and kept their old code. A node restarted now would
   * load the changed files, and so differ from the others.
   */
  #isRefused = false;
  #reloadCount = 0;
  #failure: Ending | undefined;
  #started!: (ready: Ready | undefined) => void;
  #finished!: (failure: Ending | undefined) => void;
  /**
   * Resolves when all node processes have exited. If a node failed to start, the value says how it
   * exited.
   */
  readonly finished = new Promise<Ending | undefined>((resolve) => (this.#finished = resolve));

  constructor(plan: DevPlan, events: SupervisorEvents) {
    this.#plan = plan;
    this.#events = events;
    this.#slots = plan.nodes.map((node) => ({
      ...node,
      ...emptySlot,
      fate: "restarts",
      wasReplaced: false,
    }));
  }

  get isEnding(): boolean {
    return this.#phase === "ending";
  }

  /** The nodes that are serving. The list is empty once shutdown has begun. */
  get serving(): readonly { readonly address: string; readonly node: NodeProcess }[] {
    if (this.isEnding) return [];
    return this.#slots.flatMap((slot) =>
      slot.process?.isServing === true ? { address: addressOf(slot), node: slot.process } : [],
    );
  }

  statuses(): Promise<readonly (NodeStatus | undefined)[]> {
    return Promise.all(this.serving.map(({ node }) => node.status()));
  }

  isOwn(address: string): boolean {
    return this.#slots.some((slot) => addressOf(slot) === address);
  }

  /**
   * Starts the nodes. Resolves when all are serving, or with `undefined` if they are stopped first.
   */
  start(): Promise<Ready | undefined> {
    return new Promise((resolve) => {
      this.#started = resolve;
      this.#tend();
    });
  }

  /**
   * Reloads the code on all nodes, and restarts the crashed nodes that were waiting for a file
   * change. Resolves with `undefined` if no node is serving.
   */
  async reload(): Promise<Reloaded | undefined> {
    this.#reloadCount += 1;
    const answers = await Promise.all(this.serving.map(({ node }) => node.reload()));
    const given = answers.filter((answer) => answer !== undefined);
    const answer = given.find(({ problem }) => problem !== undefined) ?? given[0];
    this.#isRefused = answer?.problem !== undefined;
    for (const slot of this.#slots) {
      if (slot.fate === "waits" && !this.#isRefused) slot.fate = "restarts";
      slot.crashCount = 0;
    }
    this.#tend();
    return answer;
  }

  /** Stops all nodes gracefully, and kills those that take too long. */
  leave(): void {
    const graceMs = this.#plan.join.length === 0 ? leaveMsMax.alone : leaveMsMax.joined;
    setTimeout(() => {
      this.kill();
    }, graceMs).unref();
    this.#end((node) => {
      node.leave();
    });
  }

  kill(): void {
    this.#end((node) => {
      node.kill();
    });
  }

  #end(end: (node: NodeProcess) => void): void {
    this.#phase = "ending";
    removeDevRecord(this.#slots.map(addressOf));
    this.#started(undefined);
    for (const slot of this.#slots) if (slot.process !== undefined) end(slot.process);
    this.#tend();
  }

  /** Starts the nodes that should be running, or finishes the shutdown once no process is left. */
  #tend(): void {
    const isAnyAlive = (): boolean => this.#slots.some(hasProcess);
    if (this.#phase === "ending") {
      if (!isAnyAlive()) this.#finished(this.#failure);
      return;
    }
    const serving = this.serving.map(({ address }) => address);
    // Nodes that resume from disk need each other, so they start together. Fresh nodes must not:
    // two with no node to join would create two clusters.
    const isResuming = this.#phase === "running" ? this.#plan.hasDisks : this.#plan.isResumed;
    for (const slot of this.#slots) {
      if (slot.process !== undefined || slot.fate !== "restarts") continue;
      // If all folders are empty, the first node creates the cluster, so its list leads to itself.
      const mayCreate = slot === this.#slots[0] && this.#plan.join.length === 0;
      const listed = this.#slots.filter((each) => each !== slot || mayCreate);
      if (isResuming) this.#launch(slot, listed.map(addressOf));
      else if (serving.length > 0 || !isAnyAlive()) this.#launch(slot, serving);
    }
    if (this.#phase === "running") writeDevRecord(this.#slots.map(addressOf), serving);
  }

  #launch(slot: Slot, siblings: readonly string[]): void {
    const join = [...siblings, ...this.#plan.join].flatMap((address) => ["--join", address]);
    // Only a reload is sure to end the quarantine that its data folder holds.
    const reloadCount = slot.wasReplaced && this.#plan.hasDisks ? -1 : this.#reloadCount;
    slot.ready = undefined;
    slot.process = new NodeProcess([...slot.words, "--port", String(slot.port), ...join], {
      ready: (ready) => this.#becameReady(slot, ready, reloadCount !== this.#reloadCount),
      heard: (news) => this.#events.heard(news),
      ended: (how, uptimeMs) => {
        slot.crashCount = uptimeMs < steadyMs ? slot.crashCount + 1 : 0;
        this.#ended(slot, how);
      },
    });
  }

  #becameReady(slot: Slot, ready: Ready, isStale: boolean): void {
    slot.ready = ready;
    if (this.#phase === "running") this.#events.restarted(ready.address, slot.process!, isStale);
    else if (this.#phase === "starting" && this.#slots.every((each) => each.ready !== undefined)) {
      this.#phase = "running";
      this.#started(ready);
    }
    this.#tend();
  }

  /** Ends the starting nodes, which would wait forever for a cluster that has died with its last node. */
  #endJoiners(): void {
    if (this.#plan.hasDisks || this.#plan.join.length > 0) return;
    for (const { process } of this.#slots) process?.kill();
  }

  #ended(slot: Slot, how: Ending): void {
    const { isDrained, wasReplaced } = slot.process!;
    slot.wasReplaced = wasReplaced;
    slot.process = undefined;
    if (this.#phase === "starting") {
      this.#failure = how;
      this.kill();
      return;
    }
    if (this.#phase === "running") this.#decideFate(slot, how, isDrained);
    this.#tend();
  }

  #decideFate(slot: Slot, how: Ending, isDrained: boolean): void {
    const isLast = this.serving.length === 0;
    // An exit code during startup points to a fault in the files; a signal does not.
    const hasFailed = slot.ready === undefined && typeof how === "number";
    const isInVain = hasFailed || slot.crashCount >= crashesMax || (this.#isRefused && !isLast);
    slot.fate = isDrained ? "drained" : isInVain ? "waits" : "restarts";
    this.#events.ended(addressOf(slot), how, slot.fate, isLast);
    if (this.#slots.every(({ fate }) => fate === "drained")) this.kill();
    else if (slot.ready !== undefined && isLast) this.#endJoiners();
  }
}

function addressOf({ port }: Slot): string {
  return `ws://127.0.0.1:${port}`;
}
