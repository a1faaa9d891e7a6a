/**
 * Points out handlers that rely on what they have read, in functions that serve on both sides of a
 * split only because that is the default. A node without `onSplitRisk` has none of these hooks.
 */
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { isDeliberate } from "../../runtime/turns/deliberate-refusal.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { SplitRisk } from "./split-risk.ts";
import { StateUses } from "./state-uses.ts";

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    readonly onSplitRisk?: ((risk: SplitRisk) => void) | undefined;
  }
}

export const splitRisksFeature = (_: Runtime, { onSplitRisk }: FeatureOptions): Hooks => {
  if (onSplitRisk === undefined) return {};
  const usesByTurn = new WeakMap<Turn, StateUses>();
  const reported = new Set<string>();
  return {
    ifUsed: {
      by: ({ definition }) => definition.servesByDefault === true,
      beforeHandler(turn) {
        const { name, shape } = turn.operation.function;
        if (reported.has(name) || !mayWriteInSplit(turn)) return;
        const uses = new StateUses();
        usesByTurn.set(turn, uses);
        turn.draft!.wrapLive((state) => uses.observe(state, shape));
      },
      afterTurn(turn) {
        const uses = usesByTurn.get(turn);
        const risk = uses && riskOf(turn, uses);
        if (risk === undefined || reported.has(risk.function)) return;
        reported.add(risk.function);
        // The listener runs outside the turn, so that it cannot fail a call that has committed.
        void Promise.resolve(risk).then(onSplitRisk);
      },
    },
  };
};

/** Timers and durable calls always need a majority, and a caller may have made its own choice. */
function mayWriteInSplit({ operation, isOwn, acks, request }: Turn): boolean {
  const isDecided = isOwn || acks === "durable" || request.metadata.whenSplit !== undefined;
  return !operation.isQuery && !isDecided;
}

function riskOf({ operation, answer }: Turn, uses: StateUses): SplitRisk | undefined {
  const { overwritten, lastRead } = uses;
  const { name } = operation.function;
  const risk = (what: string, harm: string, otherCure: string): SplitRisk => ({
    function: name,
    handler: operation.name,
    message: [
      `${name}.${operation.name} ${what}, but ${name} has not chosen whenSplit.`,
      `If the network splits, both sides run it, and ${harm}.`,
      'Either set whenSplit: "refuse", so that only the majority serves (for all functions: defineFunction.with),',
      `or ${otherCure}, and set whenSplit: "serve".`,
    ].join("\n"),
  });
  if (answer?.error === undefined) {
    if (overwritten === undefined) return undefined;
    return risk(
      `overwrites state.${overwritten} after reading it`,
      "the merge loses one side's write",
      "write only changes that merge, such as adding to a counter or set, or updating only the changed fields of a crdt.record",
    );
  }
  if (lastRead === undefined || !isDeliberate(answer.error)) return undefined;
  return risk(
    `refuses a call after reading state.${lastRead}`,
    "each may accept a call that the other's changes forbid",
    "accept that the rule may be broken after the merge",
  );
}
