/**
 * Claims a task in the commit that starts it, which saves a commit. The driver begins the run once
 * a majority holds that commit. A task that gets no claim here is pending, and the driver claims it.
 */
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { taskSite, type Runs } from "./runs.ts";
import { StoredTask } from "./stored-task.ts";

export class FirstClaims {
  readonly #runtime: Runtime;
  readonly #runs: Runs;
  /** The tokens of the tasks that each draft has started. */
  readonly #started = new WeakMap<Draft, string[]>();

  constructor(runtime: Runtime, runs: Runs) {
    this.#runtime = runtime;
    this.#runs = runs;
  }

  readonly noteStart = (draft: Draft, token: string): void => {
    if (this.#started.get(draft)?.push(token) === undefined) this.#started.set(draft, [token]);
  };

  /** Claims the tasks that a turn has started. Its handler has returned, so it saw them as pending. */
  readonly beforeCommit = (turn: Turn): void => {
    const draft = turn.draft!;
    const tokens = this.#started.get(draft);
    if (tokens === undefined || !this.#mayClaim(turn)) return;
    const { self: node, boot, platform, registry } = this.#runtime;
    for (const token of tokens) {
      const task = StoredTask.find(draft.taskRecords, token);
      if (task === undefined || task.isEnding) continue;
      if (registry.userCode.refusal(taskSite(turn.name, task.start.name))) continue;
      task.set("claim", { id: platform.ids.unique(), node, boot, reportCount: 0, lostCount: 0 });
    }
  };

  #mayClaim({ draft, request }: Turn): boolean {
    const { partitions, disk, isHeld } = this.#runtime;
    if (draft!.isFork || this.#runs.isLeaving || isHeld()) return false;
    // A claim must outlive a crash that its run causes, or nothing would count that crash: the timer
    // or send that has started the task would start it again, for ever. Only a claim in a commit of
    // its own waits for the disk, which is all that a sole owner has.
    const owners = partitions.replica(request.address.partition)?.owners?.processes ?? [];
    return disk === undefined || owners.length > 1;
  }
}
