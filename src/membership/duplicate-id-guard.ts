/**
 * Keeps two processes from using the same node id. Tracks which process is connected under each id,
 * and decides whether a connecting node may use its id. A restarted node has a higher boot id, but
 * so does a second process that was given the same id by mistake. To tell them apart, the first
 * process is pinged, and the newcomer waits for the outcome.
 */
import type { BootId, NodeId } from "../model/ids.ts";
import type { EffectSink } from "./effects.ts";
import { isFinal } from "./member.ts";
import type { MemberTable } from "./member-table.ts";

/**
 * How long the current holder of a node id has to answer a ping when another process claims the id.
 */
const waitMs = 2000;
/**
 * The maximum number of concurrent checks for duplicate node ids. Beyond it, the oldest is dropped.
 */
const testCountMax = 64;

export type HelloJudgement =
  | { readonly type: "accept" }
  /**
   * Refuse the connecting node with `code`. `rememberedBoot` is the highest boot id known for its
   * id.
   */
  | {
      readonly type: "refuse";
      readonly code: "same_node" | "duplicate_node" | "boot_too_low" | "leaving";
      readonly rememberedBoot: BootId;
    }
  /**
   * The current holder of the node id is being pinged. Ask again when its link closes, or at
   * `untilAt`.
   */
  | { readonly type: "wait"; readonly untilAt: number };

/** Identifies one run of a node, from start to exit. */
interface Process {
  readonly id: NodeId;
  readonly boot: BootId;
}

interface Test {
  readonly newcomerBoot: BootId;
  readonly startedAt: number;
}

export class DuplicateIdGuard {
  readonly #table: MemberTable;
  readonly #sink: EffectSink;
  /**
   * For each node, the boot id of the process that last connected to this node, and whether it is
   * still connected. An entry is kept while the member is live.
   */
  readonly #lives = new Map<NodeId, { readonly boot: BootId; isLinked: boolean }>();
  readonly #tests = new Map<NodeId, Test>();

  constructor({ table, sink }: { readonly table: MemberTable; readonly sink: EffectSink }) {
    this.#table = table;
    this.#sink = sink;
  }

  linked({ id, boot }: Process): void {
    this.#lives.set(id, { boot, isLinked: true });
    this.#tests.delete(id);
  }

  unlinked({ id, boot }: Process): void {
    const life = this.#lives.get(id);
    if (life?.boot === boot) life.isLinked = false;
  }

  /**
   * Whether the given process has been connected to this node. Only then can a link to it be lost.
   */
  hasMet({ id, boot }: Process): boolean {
    return this.#lives.get(id)?.boot === boot;
  }

  judge(newcomer: Process, now: number): HelloJudgement {
    const { id, boot } = newcomer;
    const life = this.#lives.get(id);
    const isHeld = life?.isLinked === true && life.boot !== boot;
    let judgement = this.#judgeRecord(newcomer);
    if (judgement.type === "accept" && isHeld) judgement = this.#judgeTest(newcomer, now);
    if (judgement.type === "wait") return judgement;
    this.#tests.delete(id);
    // The earlier process stayed silent, so further frames under this id are the newcomer's.
    if (judgement.type === "accept" && isHeld) life.isLinked = false;
    return judgement;
  }

  /**
   * Removes the records of processes that have ended. Also drops each duplicate-id check that the
   * connecting node has abandoned.
   */
  expire(now: number): void {
    for (const [node, { isLinked }] of this.#lives) {
      if (!isLinked && this.#table.live(node) === undefined) this.#lives.delete(node);
    }
    for (const [node, { startedAt }] of this.#tests) {
      if (now - startedAt > 2 * waitMs) this.#tests.delete(node);
    }
  }

  /** Decides from the member table alone whether a connecting process may use its node id. */
  #judgeRecord({ id, boot }: Process): HelloJudgement {
    const { self, members } = this.#table;
    if (id === self.id)
      return refuse(boot === self.boot ? "same_node" : "duplicate_node", self.boot);
    const known = members.get(id);
    if (self.status === "left") return refuse("leaving", known?.boot ?? 0);
    if (known === undefined || boot > known.boot) return { type: "accept" };
    const isOver = boot < known.boot || isFinal(known.status);
    return isOver ? refuse("boot_too_low", known.boot) : { type: "accept" };
  }

  /**
   * Decides whether a connecting process may take a node id that is in use, by pinging the id's
   * current holder.
   */
  #judgeTest({ id, boot }: Process, now: number): HelloJudgement {
    let test = this.#tests.get(id);
    if (test?.newcomerBoot !== boot) test = this.#startTest({ id, boot }, now);
    if (this.#table.heardAt(id) > test.startedAt) {
      return refuse("duplicate_node", this.#table.members.get(id)?.boot ?? 0);
    }
    const untilAt = test.startedAt + waitMs;
    return now < untilAt ? { type: "wait", untilAt } : { type: "accept" };
  }

  #startTest({ id, boot }: Process, now: number): Test {
    for (const oldest of this.#tests.keys()) {
      if (this.#tests.size < testCountMax) break;
      this.#tests.delete(oldest);
    }
    const test = { newcomerBoot: boot, startedAt: now };
    this.#tests.set(id, test);
    // Sequence 0: any frame of the old process answers the question.
    this.#sink.send(id, { type: "ping", sequence: 0, target: id, updates: [] });
    return test;
  }
}

function refuse(
  code: (HelloJudgement & { readonly type: "refuse" })["code"],
  rememberedBoot: BootId,
): HelloJudgement {
  return { type: "refuse", code, rememberedBoot };
}
