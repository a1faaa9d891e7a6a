/** For each rule that can be broken a trace after which that breaks a promise; found by walks, and shrunk. */
import { holds, type Proof } from "../exploration/proof.ts";
import { machineOf } from "./profiles.ts";
import type { Mutant } from "./rules.ts";
import type { Bounds, CallKind } from "./world.ts";

interface SizedProof extends Proof {
  readonly calls: readonly CallKind[];
  readonly bounds?: Partial<Bounds>;
}

export const proofs: Readonly<Record<Mutant, SizedProof>> = {
  answersEarly: {
    promise: "P1",
    calls: ["plain", "plain"],
    trace: "takeOver 0 2; cut 0 1; call 0 0; receive 0 1 2; copy 0#1 0; cut 0 2",
  },
  promisesNothing: {
    promise: "P7",
    calls: ["plain", "plain"],
    trace: "pass; handOver 0 0 2; receive 0 2 0; receive 0 0 2; moveTime 0 0",
  },
  forksWithoutConsent: {
    promise: "P2",
    calls: ["plain", "plain", "plain", "plain"],
    bounds: { nodes: 5, isWilling: true },
    trace: "takeOver 0 2; call 0 2; degrade 0 2; call 0 1",
  },
  forkIgnoresLog: {
    promise: "P11",
    calls: ["plain", "plain", "plain"],
    bounds: { clients: 2, isWilling: true },
    trace:
      "call 0 0; arrive 0#1; degrade 0 0; call 0 0; arrive 0#2; answer 0#2; call 0 0; arrive 0#3",
  },
  forgetsFirstRun: {
    promise: "P12",
    calls: ["transact", "plain", "plain", "plain"],
    bounds: { nodes: 4, clients: 2, isWilling: true },
    trace:
      "cut 0 1; call 1 1; call 3 0; arrive 3#1; takeOver 0 2; receive 0 1 2; degrade 0 0; call 3 0; arrive 3#2; answer 3#2; call 3 0",
  },
  mergesWholeLog: {
    promise: "P2",
    calls: ["plain", "plain", "transact", "plain"],
    bounds: { nodes: 4, clients: 2, isWilling: true },
    trace:
      "call 1 1; arrive 1#1; call 0 3; cut 0 2; arrive 1#1; takeOver 0 1; degrade 0 0; receive 0 2 1; receive 0 1 2; call 0 0; arrive 0#2; answer 0#2; call 1 3; call 0 0; call 1 2",
  },
  servesBeforeMerge: {
    promise: "P11",
    calls: ["plain", "plain", "plain"],
    bounds: { clients: 2, isWilling: true },
    trace:
      "call 0 0; call 2 1; arrive 0#1; degrade 0 0; call 1 0; call 0 0; cut 1 2; arrive 1#1; answer 1#1; call 1 2; call 1 2",
  },
  deposedSaysNotRun: {
    promise: "P6",
    calls: ["plain", "plain"],
    bounds: { isWilling: true },
    trace: "cut 0 1; call 0 0; takeOver 0 2; receive 0 1 2",
  },
  readsEarly: {
    promise: "P5",
    calls: ["plain", "plain", "plain"],
    bounds: { nodes: 4, clients: 2, isWilling: true },
    trace: "call 0 1; arrive 0#1; cutOneWay 0 2; takeOver 0 1; arrive 0#1; receive 0 2 1; read 0 0",
  },
  smallBarrier: {
    promise: "P7",
    calls: ["plain", "plain", "plain", "plain"],
    bounds: { nodes: 5, isWilling: true },
    trace: "pass; takeOver 0 2; moveTime 0 0",
  },
  newestSetDecides: {
    promise: "P7",
    calls: ["plain"],
    bounds: { nodes: 4 },
    trace: `setTable 0 0,1,3; learnTable 0 0; changeOwners 0 0; receive 0 3 0; receive 0 0 3;
      changeOwners 0 0; receive 0 1 0; receive 0 2 0; receive 0 3 0; receive 0 0 1;
      receive 0 0 3; changeOwners 0 0; cut 1 2; cut 0 2; crash 0; restart 0; link 0 2;
      takeOver 0 2; receive 0 3 2; receive 0 2 3; receive 0 0 2; receive 0 0 2; receive 0 2 0;
      receive 0 0 2; receive 0 2 0`,
  },
  asksNoWitnesses: {
    promise: "P1",
    calls: ["plain"],
    bounds: { nodes: 4 },
    trace: `setTable 0 0,1,3; learnTable 0 0; cut 0 2; cut 1 2; changeOwners 0 0; receive 0 3 0;
      receive 0 0 3; changeOwners 0 0; receive 0 1 0; receive 0 3 0; receive 0 0 1;
      receive 0 0 3; changeOwners 0 0; receive 0 1 0; receive 0 3 0; crash 0; restart 0;
      link 1 0; link 3 0; receive 0 0 1; receive 0 0 3; receive 0 1 0; takeOver 0 1;
      receive 0 3 1; receive 0 0 1; receive 0 1 3; receive 0 3 1; receive 0 0 1;
      receive 0 1 3; changeOwners 0 1; receive 0 0 1; receive 0 1 0; changeOwners 0 1;
      receive 0 0 1; receive 0 3 1; crash 1; restart 1; link 0 1; link 3 1; receive 0 0 1;
      receive 0 1 0; receive 0 1 3; receive 0 3 1; takeOver 0 3; link 0 2; link 1 2;
      takeOver 0 2; call 0 2; arrive 0#1`,
  },
  splitsTransactions: {
    promise: "P10",
    calls: ["transact"],
    trace: "call 0 0; arrive 0#1; receive 0 1 0; cut 0 1; cut 0 2; crash 0",
  },
  forwarderRestartsEnd: {
    promise: "P2",
    calls: ["plain"],
    bounds: { isWilling: true },
    trace: `call 0 0; arrive 0#1; receive 0 1 0; receive 0 0 1; lose 0#1; pass; pass; pass; pass;
      pass; moveTime 0 0; receive 0 1 0; forget 0 1; receive 0 0 1; handOver 0 0 1`,
  },
  answerFreesAsk: {
    promise: "P2",
    calls: ["ask", "send"],
    bounds: { clients: 2 },
    trace: `call 0 0; arrive 0#1; pass; moveTime 1 0; ask 0 0 1; receive 1 2 0; ask 0 0 0;
      receive 1 0 2; arrive 0#1/2@0; receive 1 2 0; receive 1 0 2; answer 0#1/2@0;
      arrive free:0#1/2@0; forget 1 0`,
  },
  ownClockAlone: {
    promise: "P2",
    calls: ["plain"],
    trace: `call 0 0; arrive 0#1; receive 0 1 0; setClock 0 6; moveTime 0 0; receive 0 0 1;
      receive 0 1 0; receive 0 0 1; pass; forget 0 0; lose 0#1; handOver 0 0 1; moveTime 0 0;
      setClock 0 3`,
  },
  sendsExpire: {
    promise: "P2",
    calls: ["send", "plain", "ask"],
    trace: `call 0 0; arrive 0#1; receive 0 1 0; receive 0 0 1; moveTime 0 0; receive 0 1 0;
      receive 0 0 1; pass; pass; deliver 0 0 1 send:0.1; pass; moveTime 0 0; pass;
      arrive send:0.1#1@0; arrive send:0.1#1@0; pass; pass; receive 1 1 0; receive 0 1 0;
      receive 1 0 1; receive 0 0 1; moveTime 1 0; receive 1 1 0; deliver 0 0 1 send:0.1;
      receive 1 0 1; forget 1 0`,
  },
  forgetsEarly: {
    promise: "P2",
    calls: ["plain"],
    trace: `call 0 0; arrive 0#1; receive 0 1 0; cut 0 1; cut 0 2; setClock 0 20; moveTime 0 0;
      forget 0 0; takeOver 0 1; receive 0 2 1; receive 0 1 2; link 0 1; link 0 2;
      receive 0 0 1; takeOver 0 0; receive 0 2 0; receive 0 2 0`,
  },
  renewsAnyway: {
    promise: "P2",
    calls: ["plain"],
    bounds: { isWilling: true },
    trace: `call 0 0; arrive 0#1; receive 0 1 0; receive 0 0 1; lose 0#1; pass; pass; pass; pass;
      pass; moveTime 0 0; receive 0 1 0; receive 0 0 1; forget 0 0`,
  },
  wordGoesToo: {
    promise: "P2",
    calls: ["plain", "plain", "plain"],
    trace: "call 0 0; copy 0#1 1; arrive 0#1; receive 0 2 0; receive 0 0 2; answer 0#1; call 1 0",
  },
  turnSaysNotRun: {
    promise: "P6",
    calls: ["ask", "send"],
    trace: "call 0 0; arrive 0#1; ask 0 0 2; cutOff 0 0",
  },
  hopSaysNotRun: {
    promise: "P6",
    calls: ["plain", "plain", "plain", "plain"],
    bounds: { nodes: 4, clients: 2 },
    trace: "call 1 0; call 3 3; copy 3#1 1",
  },
  checksOnArrival: {
    promise: "P2",
    calls: ["send", "plain", "ask"],
    trace: `call 0 1; call 1 1; call 2 2; call 1 1; call 1 0; arrive 2#1; arrive 1#3; arrive 2#1;
      receive 0 2 0; arrive 1#2; pass; arrive 1#2; pass; receive 0 0 2; pass; pass; pass;
      moveTime 0 0; receive 0 2 0; receive 0 0 2; forget 0 0`,
  },
  clockEnds: {
    promise: "P2",
    calls: ["send"],
    trace: `call 0 0; arrive 0#1; receive 0 2 0; receive 0 0 2; suspect 2 0; takeOver 0 1;
      takeOver 1 1; receive 0 2 1; receive 1 2 1; receive 0 1 2; receive 0 2 1; receive 1 1 2;
      receive 1 2 1; receive 0 1 2; receive 1 1 2; deliver 0 1 1 send:0.1;
      arrive send:0.1#1@1; receive 1 2 1; receive 1 1 2; answer send:0.1#1@1; receive 0 2 1;
      receive 0 1 2; tellOver 0 1 1 send:0.1; arrive over:send:0.1@1; receive 1 2 1;
      receive 1 1 2; pass; pass; pass; pass; pass; pass; pass; pass; pass; pass; moveTime 1 1;
      receive 1 2 1; receive 1 1 2; forget 1 1; deliver 0 0 1 send:0.1`,
  },
};

/** Whether the trace keeps every promise by the rules as they stand, and breaks this one without the rule. */
export function prove(mutant: Mutant): boolean {
  const proof = proofs[mutant];
  const usual = { nodes: 3, replicas: 3, clients: 1, isWilling: false, rules: {} };
  const bounds: Bounds = { ...usual, calls: proof.calls, ...proof.bounds };
  return holds(proof, machineOf(bounds), machineOf({ ...bounds, rules: { [mutant]: true } }));
}
