/** The model of a lane, with a trace for each rule that shows why the rule is needed. */
import type { Machine } from "../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../exploration/model.ts";
import { holds, type Proof } from "../exploration/proof.ts";
import type { Budget } from "../exploration/search.ts";
import { apply, begin, judge, possible, type World } from "./lane.ts";

const brokenRules: Readonly<Record<string, Proof & { readonly fault: string }>> = {
  passesUnfinished: {
    fault: "a batch goes on after a call that has to be retried",
    promise: "L2",
    trace: "send 0 2; fail 0; run 0",
  },
  spansTerms: {
    fault: "a batch goes on in another term of its target",
    promise: "L2",
    trace: "send 0 3; run 0; run 0; commit; failover; run 0",
  },
  recordsNoRefusal: {
    fault: "a batch goes on after a refusal without recording it",
    promise: "L1",
    trace: "send 0 2; refuse 0; run 0",
  },
  forgetsRefusal: {
    fault: "a call replaces the record of a refusal in its own batch",
    promise: "L2",
    trace: "send 0 2; refuse 0; run 0",
  },
  answersEarly: {
    fault: "a batch is answered before its calls are committed",
    promise: "L2",
    trace: "send 0 2; run 0; run 0; commit; answer 0; failover",
  },
  outrunsRefusal: {
    fault: "a lane goes on before its sender has committed a refusal",
    promise: "L2",
    trace: "send 0 1; refuse 0; commit; answer 0; depose; send 0 2; run 1",
  },
};

function machineOf(callCount: number, broken: Switches): Machine<World> {
  return {
    bounds: { callCount, broken },
    begin: () => begin(callCount),
    apply: (world, event) => apply(world, event, broken),
    judge: (world) => judge(world, broken),
    tell: (world, event) => {
      apply(world, event, broken);
      const log = world.log.map(({ call, end }) => `${call} ${end}`).join(", ");
      return `${event.join(" ")}: the target has [${log}], ${world.committed} committed`;
    },
  };
}

/** How much likelier than a fault each other event of a random walk is. */
const weights: Budget = { run: 8, refuse: 3, answer: 2, commit: 16, remove: 4 };

export const laneModel: Model = {
  subject: "batches of sends",
  faults: "overlapping batches, refusals and failovers at both ends",
  mutants: Object.fromEntries(
    Object.entries(brokenRules).map(([name, { fault }]) => [name, fault]),
  ),
  promiseOf: (name) => brokenRules[name]!.promise,
  prove: (name) => holds(brokenRules[name]!, machineOf(3, {}), machineOf(3, { [name]: true })),
  variants: {},
  profiles: {
    lane: (seed, broken) =>
      exploreWalk<World>(
        {
          ...machineOf(8, broken),
          length: 80,
          steer: (chance) => (world) => {
            const events = possible(world).flatMap((event) =>
              new Array<typeof event>(weights[event[0]] ?? 1).fill(event),
            );
            return events[Math.floor(chance() * events.length)];
          },
        },
        seed,
      ),
  },
  searches: {
    lane: (statesMax, broken) =>
      exploreSearch<World>(
        {
          ...machineOf(2, broken),
          budget: { send: 2, refuse: 1, fail: 1, failover: 1, depose: 1 },
          possible: (world, budget) => possible(world).filter(([type]) => budget[type] !== 0),
        },
        statesMax,
      ),
  },
};
