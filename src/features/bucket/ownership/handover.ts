/**
 * The old cluster's side of a deploy without a network between old and new. The new node asks by
 * naming itself in the head as the `successor`. The coordinator removes that once, and shuts the
 * cluster down only if it comes back, so the request of a node that has died stops nothing.
 */
import { LatticeError } from "../../../model/error.ts";
import { bootOf, nodeOf, type ProcessId } from "../../../model/ids.ts";
import { pause } from "../../../platform/pause.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { answering } from "../../../runtime/operations.ts";
import type { Coordinator } from "../saving/coordinator.ts";
import type { Head } from "../format/head.ts";
import { silenceMs } from "../starting/founder.ts";
import type { Member } from "../saving/member.ts";
import type { OwnBucket } from "../open-buckets.ts";
import { answerMs, drainRequest } from "../requests.ts";

/** A request counts if it comes back within this time. */
const repeatMs = 8_000;
/** A closed head that nobody has claimed for this long is abandoned. */
const claimMs = 10_000;
/** Task steps, imports, restores and rewinds get this long to end. */
const drainMs = 30_000;
const drainPollMs = 100;

export class Handover {
  readonly #runtime: Runtime;
  readonly #own: OwnBucket;
  readonly #coordinator: Coordinator;
  readonly #member: Member;
  /** The version of the head whose request this node has last removed, and when. */
  #removed = { serial: "", at: -Infinity };
  /** The version of the head as last read after the handover, and since when. */
  #watched: { readonly serial: string; readonly since: number } | undefined;
  #successor: ProcessId | undefined;
  #isReading = false;
  #isSaving = false;
  #savedAt = -Infinity;
  /** Whether the handover is decided, so that this node begins no more long work. */
  isDraining = false;

  readonly operations = answering(drainRequest, () => this.#drain());

  constructor(runtime: Runtime, own: OwnBucket, coordinator: Coordinator, member: Member) {
    this.#runtime = runtime;
    this.#own = own;
    this.#coordinator = coordinator;
    this.#member = member;
  }

  /** Notes any request in the head that the coordinator replaces, and returns the one to leave there. */
  answer(found: Head | undefined): ProcessId | undefined {
    if (found?.successor !== undefined) {
      this.#consider(found);
      void this.#trySaving(found.successor);
      this.#removed = { serial: found.serial, at: this.#runtime.platform.clock.now() };
    }
    return this.#successor ?? (this.isDraining ? found?.successor : undefined);
  }

  /** Call this every second while there is a cluster. */
  async look(): Promise<void> {
    const isOver = this.#member.isShutDown && this.#member.hasEnded;
    if (this.#isReading || !(isOver || this.#awaitsRepeat)) return;
    if (isOver) this.#dismissClients();
    this.#isReading = true;
    const found = await this.#own.archive.readHead().catch(() => undefined);
    this.#isReading = false;
    if (found === undefined) this.#watched = undefined;
    else if (isOver) this.#standBy(found.head);
    else this.#consider(found.head);
  }

  get #awaitsRepeat(): boolean {
    const now = this.#runtime.platform.clock.now();
    return !this.isDraining && now < this.#removed.at + repeatMs;
  }

  /** Clients that stayed connected would never find the successor, and would watch old state. */
  #dismissClients(): void {
    const { clients, caller } = this.#runtime;
    clients.announceLeaving();
    clients.close();
    // Calls over HTTP and from this process would otherwise be retried until their deadline.
    caller.close();
  }

  #mayHandOverTo(successor: ProcessId): boolean {
    const { cluster } = this.#runtime;
    const hasJoined = cluster.members.get(nodeOf(successor))?.boot === bootOf(successor);
    return !hasJoined && !this.isDraining && this.#coordinator.isLeading;
  }

  get #hasJustSaved(): boolean {
    return this.#runtime.platform.clock.now() < this.#savedAt + repeatMs;
  }

  /** If the cluster refused calls and then could not save, nobody would serve. */
  async #trySaving(successor: ProcessId): Promise<void> {
    if (this.#isSaving || this.#hasJustSaved || !this.#mayHandOverTo(successor)) return;
    const { clock, logger } = this.#runtime.platform;
    this.#isSaving = true;
    if (await this.#coordinator.canSave()) this.#savedAt = clock.now();
    else logger.warn(`${nodeOf(successor)} cannot take over until this cluster has been saved`);
    this.#isSaving = false;
  }

  #consider({ successor, serial }: Head): void {
    if (successor === undefined || serial === this.#removed.serial || !this.#awaitsRepeat) return;
    const canSave = this.#hasJustSaved && this.#member.status.problem === undefined;
    if (!canSave || !this.#mayHandOverTo(successor)) return;
    this.#runtime.platform.logger.warn(
      `${nodeOf(successor)} takes over ${this.#own.archive.url}: this cluster finishes its work, and then refuses calls`,
    );
    this.#successor = successor;
    void this.#drainAll();
  }

  /** Calls are served meanwhile, because the work may need them. */
  async #drainAll(): Promise<void> {
    const { requests, scheduler } = this.#runtime;
    while (!this.#member.isShutDown) {
      const answers = await requests.askAll(drainRequest, null, { timeoutMs: answerMs });
      if (answers.every(Boolean)) {
        this.#coordinator.shutDown();
        return;
      }
      await pause(scheduler, drainPollMs);
    }
  }

  #drain(): boolean {
    const { hooks, scheduler } = this.#runtime;
    if (!this.isDraining) {
      this.isDraining = true;
      hooks.tellNode({ type: "draining" });
      // Every node keeps the time, because the coordinator may die.
      scheduler.after(drainMs, () => this.#coordinator.shutDown());
    }
    return hooks.workBefore("leave") === undefined;
  }

  /** Stops the node if nobody serves the prefix any more, so that its supervisor starts it anew. */
  #standBy({ serial, isClosed }: Head): void {
    const { platform, fatal } = this.#runtime;
    const now = platform.clock.now();
    if (this.#watched?.serial !== serial) this.#watched = { serial, since: now };
    if (now < this.#watched.since + (isClosed ? claimMs : silenceMs)) return;
    const message = `this node has handed over ${this.#own.archive.url}, but its successor is gone: start it again`;
    fatal(new LatticeError("unavailable", message));
  }
}
