/** The node processes of `start --scale`: starts them again when they die, and adds and removes them. */
import { renameSync, rmSync } from "node:fs";
import type { Demand } from "latticework/node";
import { fullJitterMs } from "../../model/back-off.ts";
import type { Started } from "../start/announce.ts";
import { ChildNode, emptySlot, hasProcess, type Ending, type NodeSlot } from "../child-node.ts";
import type { FromNode, ToNode } from "./messages.ts";
import type { ScalePlan } from "./scale-plan.ts";

export interface GroupEvents {
  ready(started: Started, isFirst: boolean): void;
  measured(demand: Demand): void;
  died(number: number, how: Ending): void;
  removed(number: number, problem: string | undefined): void;
  /**
   * Called when no process is left.
   * @param failure the exit code or signal of a node that failed to start or to leave
   */
  ended(failure: Ending | undefined): void;
}

interface Slot extends NodeSlot<ChildNode<ToNode, FromNode>, Started> {
  readonly number: number;
}

const restartBackOff = { baseMs: 500, maxMs: 30_000 };
/** A node's restart back-off is reset once it has run for this long. */
const steadyMs = 60_000;

export class NodeGroup {
  readonly #words: readonly string[];
  readonly #plan: ScalePlan;
  readonly #events: GroupEvents;
  readonly #slots = new Map<number, Slot>();
  /**
   * The number of a node that has retired. Its folder is kept until the other nodes have recorded
   * that they no longer need it.
   */
  #retired: number | undefined;
  #phase: "starting" | "running" | "ending" = "starting";
  #failure: Ending | undefined;

  /** @param words the command-line arguments that start a node, without its flags */
  constructor(words: readonly string[], plan: ScalePlan, events: GroupEvents) {
    this.#words = words;
    this.#plan = plan;
    this.#events = events;
  }

  /** The ids of the group's nodes, or `undefined` unless all of them are serving. */
  get ids(): readonly string[] | undefined {
    const ids = [...this.#slots.values()].flatMap(({ ready }) => ready?.id ?? []);
    return this.#phase === "running" && ids.length === this.#slots.size ? ids : undefined;
  }

  start(): void {
    for (const slot of this.#plan.firstNodes().map((number) => this.#slotFor(number)))
      this.#launch(slot);
  }

  measure(): void {
    this.#slots.get(1)?.process?.send("measure");
  }

  /** Starts another node, and returns its number. */
  add(): number {
    let number = 1;
    while (this.#slots.has(number)) number += 1;
    if (number === this.#retired) this.#retired = undefined;
    this.#launch(this.#slotFor(number));
    return number;
  }

  /** Asks the node with the highest number to retire, and returns that number. */
  remove(): number {
    const slot = this.#slots.get(Math.max(...this.#slots.keys()))!;
    slot.ready = undefined;
    slot.process?.send("retire");
    return slot.number;
  }

  leave(): void {
    this.#phase = "ending";
    for (const slot of this.#slots.values()) slot.process?.send("leave");
    this.#endIfEmpty();
  }

  kill(): void {
    for (const slot of this.#slots.values()) slot.process?.kill();
  }

  #slotFor(number: number): Slot {
    const slot = { ...emptySlot, number };
    this.#slots.set(number, slot);
    return slot;
  }

  #launch(slot: Slot): void {
    if (this.#phase === "ending") return;
    const siblings = [...this.#slots.keys()].filter((number) => number !== slot.number);
    const flags = JSON.stringify(this.#plan.flagsOf(slot.number, siblings));
    let isRetired = false;
    slot.process = new ChildNode([...this.#words, flags], {
      message: (message) => {
        if (message.type === "demand") this.#measured(message.demand);
        else if (message.type === "retired") isRetired = true;
        else this.#becameReady(slot, message);
      },
      ended: (how, uptimeMs) => {
        slot.process = slot.ready = undefined;
        if (uptimeMs > steadyMs) slot.crashCount = 0;
        if (isRetired) {
          this.#slots.delete(slot.number);
          this.#retired = slot.number;
        } else this.#died(slot, how);
        this.#endIfEmpty();
      },
    });
  }

  #becameReady(slot: Slot, started: Started): void {
    if (this.#phase === "ending") return slot.process?.send("leave");
    slot.ready = started;
    if (this.#phase === "running") return this.#events.ready(started, false);
    // Announce node 1 first, because it is never removed.
    if (slot.number !== 1) return;
    this.#phase = "running";
    this.#events.ready(started, true);
    for (const { number, ready } of this.#slots.values()) {
      if (number !== 1 && ready !== undefined) this.#events.ready(ready, false);
    }
  }

  #measured(demand: Demand): void {
    if (this.#retired !== undefined && demand.isSettled) this.#deleteFolder(this.#retired);
    this.#events.measured(demand);
  }

  #deleteFolder(number: number): void {
    this.#retired = undefined;
    const folder = this.#plan.dataDirOf(number);
    try {
      if (folder !== undefined) {
        // Rename first, so that a half-deleted folder is never taken for a node's data.
        rmSync(`${folder}.retired`, { recursive: true, force: true });
        renameSync(folder, `${folder}.retired`);
        rmSync(`${folder}.retired`, { recursive: true });
      }
      this.#events.removed(number, undefined);
    } catch (error) {
      this.#events.removed(number, (error as Error).message);
    }
  }

  #died(slot: Slot, how: Ending): void {
    if (this.#phase === "running") {
      this.#events.died(slot.number, how);
      const delayMs = fullJitterMs(restartBackOff, slot.crashCount++, Math.random);
      setTimeout(() => this.#launch(slot), delayMs).unref();
      // The restarted node may wait for the disk of the node that has just retired.
      if (this.#retired !== undefined) this.add();
      return;
    }
    // A node that is signalled while it still loads has nothing to hand over.
    const isWanted = how === 0 || how === "SIGINT" || how === "SIGTERM";
    if (!isWanted) this.#failure ??= how;
    if (this.#phase === "starting") this.leave();
  }

  #endIfEmpty(): void {
    const isEmpty = ![...this.#slots.values()].some(hasProcess);
    if (this.#phase === "ending" && isEmpty) this.#events.ended(this.#failure);
  }
}
