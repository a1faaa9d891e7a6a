/** The model of the send log, with a trace for each rule that shows why the rule is needed. */
import type { Machine } from "../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../exploration/model.ts";
import { holds, type Proof } from "../exploration/proof.ts";
import type { Budget } from "../exploration/search.ts";
import { apply, begin, judge, possible, type World } from "./sends.ts";

const brokenRules: Readonly<Record<string, Proof & { readonly fault: string }>> = {
  leavesUncommitted: {
    fault: "a send leaves before its note is committed",
    promise: "L2",
    trace: "note; deliver; failover 0",
  },
  dropsRefused: {
    fault: "the note of a refused send is dropped",
    promise: "L2",
    trace: "note; commit; refuse; end 0",
  },
  movesInTwoSteps: {
    fault: "a note is dropped in another position than the one that fills the outbox",
    promise: "L2",
    trace: "note; commit; move; commit; failover 0",
  },
  passesInherited: {
    fault: "a new primary delivers later sends before those of the notes that it has inherited",
    promise: "L1",
    trace: "note; commit; failover 0; note; commit; deliver",
  },
  passesInheritedMove: {
    fault:
      "a new primary delivers from the outbox while a move that it has inherited is not committed",
    promise: "L2",
    trace: "note; post; commit; commit; move; failover 1; deliver",
  },
  settlesEarly: {
    fault: "a target forgets a send before the dropping of its note is committed",
    promise: "L1",
    trace: "note; commit; deliver; end 0; settle 0; failover 0",
  },
  settlesPastOpenSend: {
    fault: "a target forgets a send while an earlier one of its lane is still in a note",
    promise: "L1",
    trace: "note; post; commit; commit; deliver; deliver; end 1; commit; settle 1; failover 0",
  },
};

function machineOf(broken: Switches): Machine<World> {
  return {
    bounds: { broken },
    begin,
    apply: (world, event) => apply(world, event, broken),
    judge: (world) => judge(world, broken),
    tell: (world, event) => {
      apply(world, event, broken);
      return `${event.join(" ")}: ${JSON.stringify(world.log)}, ${world.committed} committed`;
    },
  };
}

/** How much likelier than a failover each other event of a random walk is. */
const weights: Budget = { note: 3, post: 2, deliver: 10, commit: 12, end: 3, settle: 4 };

export const sendModel: Model = {
  subject: "the send log",
  faults: "refusals, moves to the outbox, and failovers of the sender",
  mutants: Object.fromEntries(
    Object.entries(brokenRules).map(([name, { fault }]) => [name, fault]),
  ),
  promiseOf: (name) => brokenRules[name]!.promise,
  prove: (name) => holds(brokenRules[name]!, machineOf({}), machineOf({ [name]: true })),
  variants: {},
  profiles: {
    sends: (seed, broken) =>
      exploreWalk<World>(
        {
          ...machineOf(broken),
          length: 80,
          steer: (chance) => (world) => {
            const events = possible(world);
            let left = chance() * events.reduce((sum, [type]) => sum + (weights[type] ?? 1), 0);
            return events.find(([type]) => (left -= weights[type] ?? 1) < 0);
          },
        },
        seed,
      ),
  },
  searches: {
    sends: (statesMax, broken) =>
      exploreSearch<World>(
        {
          ...machineOf(broken),
          budget: { note: 2, post: 1, refuse: 1, move: 1, failover: 1 },
          possible: (world, budget) => possible(world).filter(([type]) => budget[type] !== 0),
        },
        statesMax,
      ),
  },
};
