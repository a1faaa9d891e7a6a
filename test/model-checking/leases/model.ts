/** The model of leases, with a trace for each rule that shows why the rule is needed. */
import type { Machine } from "../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../exploration/model.ts";
import { holds } from "../exploration/proof.ts";
import type { Budget } from "../exploration/search.ts";
import { apply, begin, possible, type World } from "./leases.ts";

/** Process 0 gets a lease from process 1. */
const leased = "ask 0; grant 1 0; take 0 0";
/** Process 2 takes over with process 1, and answers a write. */
const takeover = "stand 2; promise 1 2; lead 2; follow 1 2; write 2";
const threeTicks = "tick; tick; tick";

const brokenRules: Readonly<Record<string, { fault: string; trace: string }>> = {
  promisesHidePledges: {
    fault: "a candidate does not wait for the pledges of those who promised",
    trace: `${leased}; ${takeover}; read 0`,
  },
  forgetsOwnPledge: {
    fault: "a candidate does not wait for its own pledge",
    trace: `${leased}; stand 1; promise 2 1; lead 1; follow 2 1; write 1; read 0`,
  },
  grantsAfterPromise: {
    fault: "an owner grants a lease although it has promised a later term",
    trace: `stand 2; promise 1 2; ${leased}; lead 2; follow 1 2; write 2; read 0`,
  },
  grantsWithoutCopy: {
    fault: "an owner grants a lease for a term that its copy does not show",
    trace:
      "stand 1; promise 2 1; lead 1; ask 1; grant 2 0; take 1 0; " +
      "stand 0; stand 2; promise 0 2; lead 2; follow 0 2; write 2; read 1",
  },
  countsFromArrival: {
    fault: "a lease is counted from when its grant arrives",
    trace: `ask 0; grant 1 0; ${threeTicks}; ${takeover}; take 0 0; read 0`,
  },
  formerOwnersCount: {
    fault: "the grant of a removed owner still counts",
    trace: `${leased}; replace 0 1; stand 2; promise 3 2; lead 2; follow 3 2; write 2; read 0`,
  },
  restartForgetsPledge: {
    fault: "a restarted node assumes that it has pledged nothing",
    trace: `${leased}; restart 1; restart 2; ${takeover}; read 0`,
  },
  leapTrustsItsCopy: {
    fault: "a leap waits only for the primary that its best copy names",
    trace:
      "restart 2; stand 1; promise 0 1; lead 1; follow 0 1; ask 1; grant 0 0; take 1 0; " +
      "restart 0; stand 2; promise 0 2; lead 2; follow 0 2; write 2; read 1",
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
      const primaries = world.processes.filter(({ grants }) => grants !== null);
      return `${event.join(" ")}: at ${world.now}, [${primaries.map(({ id }) => id).join()}] lead`;
    },
  };
}

/** How much likelier than a crash each other event of a random walk is. */
const weights: Budget = {
  tick: 40,
  ask: 40,
  grant: 30,
  take: 60,
  read: 80,
  write: 80,
  stand: 10,
  promise: 40,
  lead: 80,
  follow: 15,
  replace: 3,
  sync: 3,
  restart: 2,
};

export const leaseModel: Model = {
  subject: "leases",
  faults: "late grants, takeovers, changes of owners, crashes and restarts from disks that lag",
  mutants: Object.fromEntries(
    Object.entries(brokenRules).map(([name, { fault }]) => [name, fault]),
  ),
  promiseOf: () => "Q1",
  prove: (name) =>
    holds({ ...brokenRules[name]!, promise: "Q1" }, machineOf({}), machineOf({ [name]: true })),
  variants: {},
  profiles: {
    leases: (seed, broken) =>
      exploreWalk<World>(
        {
          ...machineOf(broken),
          length: 200,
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
    leases: (statesMax, broken) =>
      exploreSearch<World>(
        {
          ...machineOf(broken),
          budget: {
            tick: 3,
            ask: 1,
            grant: 1,
            stand: 1,
            replace: 1,
            restart: 0,
            crash: 0,
            sync: 0,
          },
          possible: (world, budget) => possible(world).filter(([type]) => budget[type] !== 0),
        },
        statesMax,
      ),
  },
};
