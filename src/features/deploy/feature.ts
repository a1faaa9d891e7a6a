/** Deploys. Every node stores and guards code; only those with `acceptingDeploys` run it. */
import { noop } from "../../model/empty.ts";
import type { Feature } from "../../runtime/feature.ts";
import type { Admission, Hooks } from "../../runtime/hooks.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { codeFunction, CodeStore, historyName } from "./code-store.ts";
import { Deploys } from "./deploys.ts";
import { answer, ask, deployOperation } from "./requests.ts";
import { RunningCode, type CodeWorld } from "./running-code.ts";

interface DeployHooks extends Hooks {
  readonly store: CodeStore;
  /** `undefined` on a node that does not accept deploys. */
  deploys: Deploys | undefined;
}

const retryAfterMs = 100;

export const deployFeature: Feature<DeployHooks> = (runtime) => {
  const { self, requests, registry } = runtime;
  const store = new CodeStore(runtime);
  const hooks: DeployHooks = {
    store,
    deploys: undefined,
    operations: {
      ...store.operations,
      [deployOperation]: {
        runsOn: "node",
        respond: ({ input }) => answer(hooks.deploys?.running.answers, input as string),
      },
    },
    admit: (turn) => {
      // A restored key can send anything.
      const isSent = isOfCode(turn) && isUnattended(turn.request) && !registry.has(codeFunction);
      if (!isSent) return undefined;
      const error = turnError(turn, "permission_denied", "only a deploy can change code");
      return { type: "refused", error };
    },
    onCommit: (_, { name }, cause) => {
      if (name !== historyName || cause === "fork") return;
      // Whoever has moved it may be dead by now. What fails here is made up for later.
      for (const node of [self, ...requests.peers]) ask(runtime, node, "look", null).catch(noop);
      store.sweep().catch(noop);
    },
  };
  return hooks;
};

/** It comes after `deployFeature`. */
export function acceptingDeploys(world: CodeWorld): Feature {
  return (runtime) => {
    const hooks = runtime.use(deployFeature);
    const running = new RunningCode(runtime, hooks.store, world);
    hooks.deploys = new Deploys(runtime, hooks.store, world, running);
    return {
      admit: (turn) =>
        running.phase === "running" || isOfCode(turn) ? undefined : withoutCode(turn, running),
      onNode: ({ type }) => {
        if (type === "started") running.start();
        else if (type === "linked") void running.look();
        else if (type === "stopped") world.close();
      },
    };
  };
}

function isOfCode({ request }: Turn): boolean {
  return request.address.functionName === codeFunction;
}

function withoutCode(turn: Turn, { phase }: RunningCode): Admission {
  const why =
    phase === "broken"
      ? "this node cannot load the deployed code: run latticework status"
      : "this node is fetching the deployed code";
  return { type: "refused", error: turnError(turn, "unavailable", why, { retryAfterMs }) };
}
