/** For each rule that can be broken a trace after which that breaks a promise; found by walks, and shrunk. */
import { holds, type Proof } from "../exploration/proof.ts";
import { machineOf } from "./profiles.ts";
import type { Mutant, Rules } from "./rules.ts";
import { searchOfSends } from "./sends.ts";
import type { Bounds } from "./world.ts";

interface SizedProof extends Proof {
  readonly bounds?: Partial<Bounds>;
}

const lost = { nodes: 4, replicas: 2, calls: Array<boolean>(6).fill(true), mayLoseOwners: true };

export const proofs: Readonly<Record<Mutant, SizedProof>> = {
  halfBase: {
    promise: "P4",
    trace: `call 0 0; arrive 0#1; receive 2 0; takeOver 2; receive 1 2; receive 2 1; receive 1 2;
      crash 1 1; crash 2 4`,
  },
  ackBeforeSync: {
    promise: "D1",
    trace: "call 0 0; arrive 0#1; receive 2 0; sync 0; receive 0 2; losePower 0,0,0",
  },
  durableByPrimary: {
    promise: "D1",
    trace: "call 0 0; arrive 0#1; receive 1 0; sync 0; receive 0 1; losePower 0,0,0",
  },
  durableNewSet: {
    promise: "D1",
    bounds: { nodes: 4 },
    trace: `call 0 0; arrive 0#1; receive 1 0; setTable 3,0,1; receive 0 1; learnTable 0;
      changeOwners 0; sync 0; receive 3 0; receive 0 3; changeOwners 0; sync 3; receive 3 0;
      receive 1 0; receive 0 3; receive 0 1; receive 0 3; changeOwners 0; losePower 9,0,0,0`,
  },
  hitEarly: {
    promise: "D1",
    trace: `call 0 0; arrive 0#1; receive 2 0; call 0 0; arrive 0#2; receive 0 2;
      losePower 0,0,9`,
  },
  keepSeat: {
    promise: "P1",
    trace: "cut 0 1; call 1 0; arrive 1#1; receive 2 0; receive 0 2; crash 0 0",
  },
  blankSpeaks: {
    promise: "D1",
    trace: `call 0 0; arrive 0#1; sync 0; receive 1 0; sync 1; receive 0 1; receive 0 1;
      losePower 0,0,9; loseDisk 1`,
  },
  dropDead: {
    promise: "L2",
    bounds: { gone: 0, endsInPowerLoss: true },
    trace: `crash 2 1; takeOver 1; receive 0 1; receive 1 0; restart 2; link 1 2; receive 1 2;
      changeOwners 1`,
  },
  settleInMemory: {
    promise: "D1",
    bounds: { nodes: 4 },
    trace: `call 0 0; arrive 0#1; setTable 3,2,0; learnTable 0; changeOwners 0; receive 2 0;
      receive 0 2; receive 3 0; receive 0 3; changeOwners 0; receive 2 0; receive 0 2; receive 3 0;
      receive 0 3; receive 2 0; changeOwners 0; sync 0; receive 2 0; receive 0 2; receive 3 0;
      receive 3 0; receive 0 3; sync 3; receive 0 3; losePower 0,0,0,9`,
  },
  promiseInMemory: {
    promise: "D1",
    bounds: { nodes: 4 },
    trace: `losePower 0,0,9,0; restart 0; restart 1; link 0 1; receive 0 1; receive 1 0; takeOver 0;
      takeOver 1; receive 1 0; receive 0 1; call 0 0; receive 1 0; receive 0 1; takeOver 0;
      receive 1 0; receive 0 1; receive 1 0; losePower 0,9,0,9; restart 2; restart 0; link 0 2;
      receive 0 2; receive 2 0; takeOver 2; receive 0 2; receive 2 0; receive 0 2; call 0 2;
      arrive 0#2; sync 2; receive 0 2; sync 0`,
  },
  noEra: {
    promise: "D1",
    trace: `takeOver 2; receive 1 2; takeOver 1; receive 0 1; receive 1 0; receive 0 1; sync 0;
      losePower 0,0,0; restart 1; restart 2; link 1 2; receive 1 2; takeOver 1; receive 2 1;
      receive 2 1; receive 1 2; call 0 1; receive 2 1; arrive 0#1; receive 2 1; sync 1;
      receive 1 2; receive 1 2; sync 2; receive 1 2`,
  },
  disksAlways: {
    promise: "P1",
    trace: "cut 0 1; call 1 0; arrive 1#1; receive 2 0; receive 0 2; crash 0 0",
  },
  heirWaits: {
    promise: "L1",
    bounds: { nodes: 2, replicas: 1 },
    trace: `setTable 1; learnTable 0; changeOwners 0; receive 1 0; receive 0 1; learnTable 1;
      changeOwners 0; receive 1 0; takeOver 1; receive 0 1; receive 0 1; receive 1 0; sync 1;
      receive 0 1; receive 1 0; changeOwners 1; crash 1 0`,
  },
  aloneInMemory: {
    promise: "L1",
    bounds: { nodes: 2, replicas: 1 },
    trace: `setTable 1; learnTable 1; learnTable 0; changeOwners 0; receive 1 0; receive 0 1;
      changeOwners 0; receive 1 0; takeOver 1; receive 0 1; receive 0 1; receive 1 0; receive 0 1;
      receive 1 0; changeOwners 1; receive 0 1; losePower 3,0`,
  },
  firstServes: {
    promise: "D1",
    trace: `call 0 0; arrive 0#1; sync 0; receive 1 0; sync 1; receive 0 1; receive 0 1;
      losePower 0,9,0`,
  },
  skipsWitnesses: {
    promise: "P1",
    bounds: { nodes: 4, withoutLog: [1, 2, 3], calls: [false], rules: { keepsOneSet: true } },
    trace: `crash 0 0; takeOver 1; receive 2 1; receive 1 2; receive 2 1; receive 1 2;
      setTable 1,2,3; learnTable 1; changeOwners 1; receive 3 1; receive 1 3; changeOwners 1;
      receive 2 1; receive 3 1; receive 1 2; receive 1 3; receive 2 1; receive 3 1; changeOwners 1;
      receive 2 1; receive 3 1; receive 1 2; receive 1 3; receive 3 1; call 0 1; arrive 0#1;
      receive 3 1; receive 1 3; crash 2 0; restart 2; link 1 2; receive 2 1; receive 1 2;
      receive 2 1; receive 1 2; changeOwners 1; receive 2 1; receive 3 1; crash 1 0`,
  },
  countsOnFull: {
    promise: "L1",
    trace: `crash 0 0; takeOver 2; restartFull 0; link 0 2; receive 2 0; receive 0 2; receive 1 2;
      receive 2 1; receive 0 2; receive 1 2; receive 2 1; receive 2 0; changeOwners 2; receive 1 2;
      receive 2 1; sync 1; sync 2; receive 0 2; crash 1 0; receive 2 0; receive 2 1; restartFull 1;
      link 1 2; receive 2 1; receive 1 2; receive 1 2; receive 2 1; changeOwners 2; crash 1 1;
      crash 0 5`,
  },
  foundsWithoutSilent: {
    promise: "R1",
    bounds: lost,
    trace: `cut 0 2; cut 1 2; beginFounding 2; survey 2 2; survey 2 3; survey 2 2; survey 2 3;
      found 2`,
  },
  foundsTwice: {
    promise: "R1",
    bounds: { ...lost, nodes: 5 },
    trace: `loseOwners; beginFounding 3; beginFounding 2; survey 3 3; survey 2 3; survey 2 4;
      survey 2 2; survey 3 2; survey 2 4; survey 3 4; survey 3 2; survey 2 3; survey 3 3;
      survey 3 4; found 3; survey 2 2; found 2`,
  },
  noEpoch: {
    promise: "D1",
    bounds: lost,
    trace: `loseOwners; beginFounding 2; survey 2 3; survey 2 2; survey 2 2; survey 2 3;
      call 4 2; found 2; arrive 4#1; sync 2; loseOwners`,
  },
  epochUntold: {
    promise: "D1",
    bounds: lost,
    trace: `loseOwners; beginFounding 2; survey 2 3; survey 2 2; survey 2 2; survey 2 3;
      call 4 2; found 2; sync 2; loseOwners; beginFounding 3; survey 3 3; survey 3 3;
      found 3`,
  },
  oldCopiesStay: {
    promise: "D1",
    bounds: lost,
    trace: `loseOwners; beginFounding 2; survey 2 3; survey 2 2; survey 2 2; survey 2 3;
      call 3 2; found 2; arrive 3#1; sync 2; loseOwners`,
  },
  oldCopiesAreDropped: {
    promise: "R2",
    bounds: lost,
    trace: `loseOwners; beginFounding 2; survey 2 3; survey 2 2; survey 2 2; survey 2 3;
      call 4 2; found 2; arrive 4#1; sync 2; loseOwners; beginFounding 3; survey 3 3;
      survey 3 3; found 3`,
  },
  forgetEarly: { promise: "D1", trace: "run 0; syncSender; deliver; forget; losePower 1 0" },
  sendEarly: { promise: "D2", trace: "run 0; deliver; losePower 0 1" },
};

/** Whether the trace keeps every promise by the rules as they stand, and breaks this one without the rule. */
export function prove(mutant: Mutant): boolean {
  const proof = proofs[mutant];
  const { rules, ...bounds } = { rules: {}, ...proof.bounds };
  const broken: Rules = { ...rules, [mutant]: true };
  if (mutant === "forgetEarly" || mutant === "sendEarly") {
    return holds(proof, searchOfSends(rules), searchOfSends(broken));
  }
  return holds(proof, machineOf({ ...bounds, rules }), machineOf({ ...bounds, rules: broken }));
}
