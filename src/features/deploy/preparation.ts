/**
 * Has all nodes build the indexes of new code before the history moves, so that no search waits after
 * the switch. A node prepares for one release at a time, and a later order replaces an earlier one.
 */
import type { NodeId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { almostReady, type Preparation } from "../../runtime/registry/next-code.ts";
import { refusal, type Bundle } from "./releases.ts";
import { ask, type PrepareRequest } from "./requests.ts";
import { isBusy, Sweeps } from "./sweeps.ts";

/** The pause between two rounds of questions. It doubles, so a small cluster is not kept waiting. */
const pauseMs = { first: 30, max: 500 };
/** The switch waits no longer if no node's build has advanced for this long. */
const stalledMs = 30_000;

/** A node on which searches will wait after the switch, and why. */
export interface Unprepared {
  readonly node: NodeId;
  readonly problem: string;
}

export interface Plan extends Omit<PrepareRequest, "bundleId" | "share" | "sweep"> {
  readonly bundle: Bundle | undefined;
  /** Is told the progress after each round. It throws to end the preparation. */
  readonly advanced: (share: number) => void;
  /** Whether the switch must still wait for something else. Until then the nodes keep what they have built. */
  readonly isHeld: () => boolean;
}

/**
 * Resolves when every node that can prepare has done so.
 * @throws LatticeError `failed_precondition` if a later order has come, or the code blocks a node
 */
export async function prepareAll(runtime: Runtime, plan: Plan): Promise<readonly Unprepared[]> {
  const { self, requests, scheduler, platform } = runtime;
  const { bundle, advanced, isHeld, ...order } = plan;
  const reloaded = new Set<string>();
  let [share, steps, advancedAt] = [0, "", platform.clock.now()];
  const sweeps = new Sweeps();
  const askNode = async (node: NodeId): Promise<Preparation | "nothing" | undefined> => {
    const request = { ...order, bundleId: bundle?.id ?? "", share, sweep: sweeps.count };
    const answer = await ask(runtime, node, "prepare", request).catch(() => undefined);
    if (answer !== "unloaded") return answer === null ? "nothing" : answer;
    // The node has started since the others loaded the code.
    const life = `${node} ${runtime.cluster.members.get(node)?.boot}`;
    if (reloaded.has(life)) return "nothing";
    reloaded.add(life);
    await ask(runtime, node, "verify", bundle ?? null).catch(() => undefined);
    return undefined;
  };
  if ((await askNode(self)) === "nothing") return [];
  for (let waitMs = pauseMs.first; ; waitMs = Math.min(2 * waitMs, pauseMs.max)) {
    const peers = requests.peers.filter(
      (one) => runtime.cluster.members.get(one)?.status !== "dead",
    );
    const nodes = [self, ...peers];
    const answers = (await Promise.all(nodes.map(askNode))).map((answer) =>
      answer === "nothing" ? ready : answer,
    );
    const problem = answers.find(
      (answer) => answer !== undefined && answer.problem !== "",
    )?.problem;
    if (problem !== undefined) throw refusal(problem);
    share = answers.reduce((sum, answer) => sum + (answer?.share ?? 0), 0) / answers.length;
    const next = isHeld() ? "hold" : sweeps.after(answers);
    if (next !== "switch") share = Math.min(share, almostReady);
    advanced(share);
    const [before, now] = [steps, platform.clock.now()];
    steps = answers.map((answer) => answer?.stepCount).join();
    if (steps !== before || ["sweep", "hold"].includes(next)) advancedAt = now;
    if (next === "switch" || now >= advancedAt + stalledMs) {
      return nodes
        .map((node, at) => ({ node, problem: shortfallOf(answers[at]) }))
        .filter((one) => one.problem !== "");
    }
    if (next !== "sweep") await pause(scheduler, Math.min(waitMs, sweeps.pauseMsMax));
  }
}

const ready: Preparation = {
  share: 1,
  isSweeping: false,
  backlogMs: 0,
  stepCount: 0,
  withoutRoom: [],
  problem: "",
};

function shortfallOf(answer: Preparation | undefined): string {
  if (answer === undefined) return "does not answer";
  if (answer.withoutRoom.length > 0)
    return `has too little memory for a second index of ${answer.withoutRoom.join(", ")}`;
  return isBusy(answer) ? "has stopped making progress with its indexes" : "";
}
