/**
 * Deploys code to a running cluster. Every node stores the code and restricts access to it, but
 * only nodes with the `deploy` option run it.
 */
import { noop } from "../../model/empty.ts";
import { readableText } from "../../platform/readable-fields.ts";
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Admission, Hooks } from "../../runtime/hooks.ts";
import { answering } from "../../runtime/operations.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { codeFunction, CodeStore, historyName } from "./code-store.ts";
import { Deploys } from "./deploys.ts";
import { answer, ask, deployOperation } from "./requests.ts";
import { RunningCode, type CodeWorld } from "./running-code.ts";
import { schemaFlawsOf, webhookFlawsOf } from "./stored-code.ts";

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    /** The means to load deployed code. Without them the node accepts no deploys. */
    readonly deploy?: CodeWorld | undefined;
  }
}

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    schemaFlaws(): readonly string[];
  }
}

const retryAfterMs = 100;

export const deployFeature = (runtime: Runtime, { deploy: world }: FeatureOptions) => {
  const { self, requests, registry } = runtime;
  const store = new CodeStore(runtime);
  const running = world && new RunningCode(runtime, store, world);
  const deploys = world && running && new Deploys(runtime, store, world, running);
  return {
    deploys,
    operations: {
      ...store.operations,
      ...answering(deployOperation, ({ input }) => answer(running?.answers, input)),
    },
    reports: { schemaFlaws: () => [...schemaFlawsOf(registry), ...webhookFlawsOf(registry)] },
    admit: (turn) => {
      if (!isOfCode(turn))
        return running && running.phase !== "running" ? withoutCode(turn, running) : undefined;
      // A crafted backup could put any call into an outbox, so sends must not change code.
      const isSent = isUnattended(turn.request) && !registry.has(codeFunction);
      if (!isSent) return undefined;
      const error = turnError(turn, "permission_denied", "only a deploy can change code");
      return { type: "refused", error };
    },
    onCommit: (_, { name }, cause) => {
      if (name !== historyName || cause === "fork") return;
      // The deploying node may have died, so the primary notifies the nodes too. Failures are made
      // up for later.
      for (const node of [self, ...requests.peers]) ask(runtime, node, "look", null).catch(noop);
      store.sweep().catch(noop);
    },
    onNode: ({ type }) => {
      if (type === "started") running?.start();
      else if (type === "linked") void running?.look();
      else if (type === "stopped") world?.close();
    },
    status: () => {
      if (running === undefined) return {};
      const { release, problem } = running;
      const { underWay } = deploys!;
      return {
        code: {
          release,
          ...(problem !== "" && { problem: readableText(problem) }),
          ...(underWay.length > 0 && { underWay }),
        },
      };
    },
    metrics: () => [
      {
        name: "release",
        help: "the number of the deployed release that the node runs",
        value: running?.release ?? 0,
      },
    ],
  } satisfies Hooks & { deploys: Deploys | undefined };
};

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
