/** The model of tails, with a trace for each rule that shows why the rule is needed. */
import type { Machine } from "../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../exploration/model.ts";
import { holds } from "../exploration/proof.ts";
import type { Budget } from "../exploration/search.ts";
import { apply, begin, possible, type World } from "./tails.ts";

/** A record of key 0 is in the follower's tail, and committed. */
const kept = "wait 0; deliver; commit";

const brokenRules: Readonly<Record<string, { fault: string; trace: string }>> = {
  readsWithoutTail: {
    fault: "a follower's keys are read before its tail is applied",
    trace: `${kept}; read`,
  },
  checkpointsWithoutTail: {
    fault: "a checkpoint replaces the journal, but lacks the tail",
    trace: `${kept}; checkpoint; restart`,
  },
  passesOwnRecords: {
    fault: "a commit is applied at once, although the tail has an earlier one of its key",
    trace: `${kept}; pass 0; deliver; read`,
  },
  skipsShipments: {
    fault: "a follower that has missed a shipment takes the next one",
    trace: `${kept}; ship; lose; wait 1; deliver; commit; ship; deliver; read`,
  },
  takesOldImages: {
    fault: "a follower takes images although it has applied later records",
    trace: `${kept}; wait 0; deliver; read; ship; deliver; read`,
  },
  takesImagesAhead: {
    fault: "a follower takes images of a position that it has not reached",
    trace: `${kept}; wait 0; lose; commit; ship; deliver; read`,
  },
  forgetsUncommitted: {
    fault: "a shipment makes the primary forget the keys whose records it does not cover",
    trace: `${kept}; wait 1; deliver; ship; deliver; wait 0; deliver; commit; commit; ship; deliver; read`,
  },
  shipsEveryWaitingKey: {
    fault: "a shipment includes a key whose records in the tail are all later",
    trace: `${kept}; pass 1; deliver; wait 1; deliver; ship; deliver; read`,
  },
};

function machineOf(broken: Switches): Machine<World> {
  return {
    bounds: { broken },
    begin,
    apply: (world, event) => apply(world, event, broken),
    judge: ({ fault }) => fault,
    tell: (world, event) => {
      apply(world, event, broken);
      return `${event.join(" ")}: ${JSON.stringify(world.states)}, then [${world.tail.join()}]`;
    },
  };
}

/** How much likelier than a lost message each other event of a random walk is. */
const weights: Budget = { wait: 6, pass: 2, commit: 14, ship: 6, deliver: 24, read: 2 };

export const tailModel: Model = {
  subject: "tails",
  faults: "lost messages, late commits, reads, snapshots, checkpoints and restarts",
  mutants: Object.fromEntries(
    Object.entries(brokenRules).map(([name, { fault }]) => [name, fault]),
  ),
  promiseOf: () => "P7",
  prove: (name) =>
    holds({ ...brokenRules[name]!, promise: "P7" }, machineOf({}), machineOf({ [name]: true })),
  variants: {},
  profiles: {
    tails: (seed, broken) =>
      exploreWalk<World>(
        {
          ...machineOf(broken),
          length: 120,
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
    tails: (statesMax, broken) =>
      exploreSearch<World>(
        {
          ...machineOf(broken),
          budget: { wait: 3, pass: 1, lose: 1, snapshot: 1, checkpoint: 1 },
          possible: (world, budget) => possible(world).filter(([type]) => budget[type] !== 0),
        },
        statesMax,
      ),
  },
};
