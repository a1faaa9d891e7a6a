/** `latticework start functions.js --scale 1..8`: keeps as many nodes on this machine as its load needs. */
import { availableParallelism } from "node:os";
import { counted } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { announce } from "../start/announce.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";
import { NodeGroup } from "./node-group.ts";
import { ScalePlan, type ScaleFlags } from "./scale-plan.ts";
import { Scaler } from "./scaler.ts";

const measureEveryMs = 2_000;

export function runScaled(
  { words: [file = ""], options }: Invocation,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<ExitCode> {
  const flags = options as unknown as ScaleFlags;
  const processors = availableParallelism();
  const plan = new ScalePlan(flags, processors);
  const scaler = new Scaler(plan.rules);
  const say = (event: string, node: number, text: string): void =>
    terminal.result({ event, node }, () => `● ${text}`);
  if (plan.rules.max < plan.wantedMax) {
    const most = counted(plan.rules.max, "node");
    terminal.comment(`at most ${most}: this machine has ${counted(processors, "processor")}`);
  }
  // Output that cannot be written must not end the nodes.
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners("error").on("error", () => undefined);
  }
  return new Promise((resolve) => {
    const words = ["scale-node", ...(terminal.isJson ? ["--json"] : []), "--", file];
    const group: NodeGroup = new NodeGroup(words, plan, {
      ready: (started, isFirst) => {
        const { id, address, cluster, routesAddress } = started;
        if (isFirst) announce(terminal, started, flags.host);
        else
          terminal.result(
            { id, address, cluster, routesAddress },
            () => `● ${address}  cluster "${cluster}"`,
          );
      },
      measured: (demand) => {
        const { ids } = group;
        const step = ids && scaler.decide(performance.now(), ids, demand);
        if (step === undefined) return;
        const node = step === "up" ? group.add() : group.remove();
        if (step === "up") say("adding", node, `the load is high: starting node ${node}`);
        else
          say("removing", node, `the load is low: moving the keys of node ${node} to the others`);
      },
      died: (node, how) => say("died", node, `node ${node} ended with ${how}: starting it again`),
      removed: (node, problem) => {
        say("removed", node, `removed node ${node}`);
        if (problem !== undefined) terminal.comment(`  its data folder stays: ${problem}`);
      },
      ended: (failure) => {
        clearInterval(measuring);
        if (failure !== undefined)
          terminal.comment(`${terminal.paint("red", "✖")} a node ended with ${failure}`);
        resolve(
          Object.values(exitCodes).find((code) => code === (failure ?? 0)) ?? exitCodes.failed,
        );
      },
    });
    const measuring = setInterval(() => {
      if (group.ids === undefined) scaler.reset();
      else group.measure();
    }, measureEveryMs);
    process.once("exit", () => group.kill());
    signal.addEventListener("abort", () => group.leave());
    if (signal.aborted) group.leave();
    else group.start();
  });
}
