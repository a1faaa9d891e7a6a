/**
 * Where features plug into the runtime. Hooks are synchronous, but for `finish`, and run in the order of the list of
 * features. Those of turns and commits run for every call, so their first line returns if they have
 * nothing to do.
 */
import { assert } from "../model/assert.ts";
import type { LatticeError } from "../model/error.ts";
import type { NodeId, PartitionId } from "../model/ids.ts";
import type { Entity } from "../state/entity.ts";
import type { Message } from "../wire/messages.ts";
import type { ConnectedClient } from "./clients/connected-client.ts";
import { contextClass, type ContextMember } from "./context/turn-context.ts";
import { Operations, type InternalOperation } from "./operations.ts";
import type { EntityAddress } from "./turns/entity-address.ts";
import type { TurnOutcome } from "./turns/ports.ts";
import type { OwnCall } from "./turns/turn-request.ts";
import type { Turn } from "./turns/turn.ts";

export interface Hooks extends Partial<Callbacks> {
  /** Members of `ctx`, by name. Each is made when a handler reads it. */
  readonly context?: Readonly<Record<string, ContextMember>>;
  /** Internal operations, by name. */
  readonly operations?: Readonly<Record<string, InternalOperation>>;
  /** The reports that other nodes can request for operators, by topic. Results are sent as JSON. */
  readonly reports?: Partial<FeatureReports>;
  /** Wraps the user's code of each turn, `beforeHandler` and `afterCommit` included. One feature at most. */
  readonly aroundHandler?: AroundHandler;
}

/** The signature of each report topic. A feature declares its topics by augmenting this interface. */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type -- features add the members
export interface FeatureReports {}

/** Returns `run(turn, argument)`. The argument saves a closure per call. */
export type AroundHandler = <A>(
  turn: Turn,
  run: (turn: Turn, argument: A) => unknown,
  argument: A,
) => unknown;

interface Callbacks {
  /** Before a turn that has not run yet gets its draft. The first hook with an answer decides. */
  readonly admit: (turn: Turn, entity: Entity, isFork: boolean) => Admission | undefined;
  /** The draft exists. What this throws fails the turn. */
  readonly beforeHandler: (turn: Turn, entity: Entity) => void;
  /** The handler has returned, and the draft can still be changed. Not for queries. */
  readonly beforeCommit: (turn: Turn, encodedResult: Uint8Array) => void;
  /** The turn has run, or was answered from its record; its answer may still wait for copies. */
  readonly afterTurn: (turn: Turn) => void;
  /** The turn is over, however it ended. Its caller is told next. */
  readonly onSettled: (turn: Turn, outcome: TurnOutcome) => void;
  /** The turn has used so much processor time. This can come several times, and after `onSettled`. */
  readonly onSpent: (turn: Turn, ms: number) => void;
  /** Users' code has run outside a turn. */
  readonly onCharge: (charge: Charge) => void;

  /** What callers may see of an entity that this node serves has changed. */
  readonly onCommit: (partition: PartitionId, entity: Entity, cause: CommitCause) => void;
  /**
   * This node's role in a partition has changed, or its copy, or the definitions. If it leads the
   * partition, `onCommit` follows for each entity that is not packed.
   */
  readonly onPartition: (partition: PartitionId, leads: boolean) => void;
  readonly onNode: (event: NodeChange) => void;
  /**
   * Describes the work that must end before the node can reach `goal`, such as "has 3 timers". A
   * feature that ignores the argument delays every goal, which is the safe default.
   */
  readonly pendingWork: (goal: Goal) => string | undefined;
  /** Why an idle node must not sleep after all. Unlike pending work, this is logged as a warning. */
  readonly reasonToStay: () => string | undefined;
  /** The node has stopped. Its end waits for this, which must be short and never rejects. */
  readonly finish: () => Promise<void>;

  /** A client has sent something other than a call. Returns whether it was for this feature. */
  readonly onMessage: (client: ConnectedClient, message: Message) => boolean;
  /** A client's connection takes messages again, or is gone. */
  readonly onConnection: (client: ConnectedClient, event: "drained" | "closed") => void;

  /**
   * The feature's fields of `node.status()`, which must be cheap to compute. Numbers of the same name
   * are added up. If a field is an object with a `problem` text, `doctor` reports that problem.
   */
  readonly status: () => object;
  /** The feature's fields of `node.status().counters`. */
  readonly counters: () => object;
  /** The feature's fields of `node.stats()`: one object for each of the functions, in their order. */
  readonly stats: (functionNames: readonly string[]) => readonly object[];
  /** The feature's part of `/metrics`. */
  readonly metrics: () => readonly FeatureMetric[];
}

/** A state that a node reaches only when its features have no pending work. */
export type Goal =
  /** Nothing is running that a shutdown, or a jump of a test's clock, would interrupt. */
  | "leave"
  /** The node is unused and may exit. The scheduler's jobs do not count: the node is woken for them. */
  | "sleep"
  /** Nothing is due now, so `cluster.settled()` may resolve. */
  | "settle"
  /** Nothing is scheduled for later either, so a simulation may judge the final state. */
  | "quiesce";

export interface FeatureMetric {
  /** The name without `latticework_`. One that ends in `_total` is a counter, any other a gauge. */
  readonly name: string;
  readonly help: string;
  /** One value for the node, or one for each function name. */
  readonly value: number | ReadonlyMap<string, number>;
}

/** What a part of a task, or a computation in a thread, has used for a principal. */
export interface Charge {
  readonly address: EntityAddress;
  readonly principal: string;
  readonly calls?: number;
  readonly failures?: number;
  readonly cpuMs?: number;
}

export type Admission =
  | { readonly type: "refused"; readonly error: LatticeError }
  /** The turn sees nothing of the entity, and replaces it if it writes. */
  | { readonly type: "empty" }
  | Prelude;

/** Another turn of the entity runs first; then this one is admitted anew, with `hadPrelude`. */
export interface Prelude {
  readonly type: "prelude";
  readonly call: OwnCall;
  /** What the waiting turn fails with if the other one does. */
  readonly failure: (outcome: TurnOutcome) => LatticeError;
}

export type CommitCause =
  /** A majority holds the change, and this node leads the entity. */
  | "commit"
  /** It was made without a majority: show it, but do not act on it. */
  | "fork"
  /** Nothing has changed, but this node has begun to lead the entity. */
  | "takeover";

type NodeChange =
  | { readonly type: "started" | "leaving" | "stopped" }
  /** What is sent to that node now arrives before anything about partitions. */
  | { readonly type: "linked"; readonly node: NodeId }
  /** It runs other definitions. `releasedAt` is the cluster time of their deploy, if they had one. */
  | { readonly type: "reloaded"; readonly releasedAt?: number | undefined }
  /** The cluster's clock has jumped. The scheduler has taken care of its jobs. */
  | { readonly type: "clock-set" }
  /** An owner, which uses this share of its memory, wants room in its partitions. */
  | { readonly type: "memory-short"; readonly node: NodeId; readonly share: number }
  /** This node has collected its garbage, and has room. */
  | { readonly type: "memory-ample" };

const callbackNames: readonly (keyof Callbacks)[] = [
  "admit",
  "beforeHandler",
  "beforeCommit",
  "afterTurn",
  "onSettled",
  "onSpent",
  "onCharge",
  "onCommit",
  "onPartition",
  "onNode",
  "pendingWork",
  "reasonToStay",
  "finish",
  "onMessage",
  "onConnection",
  "status",
  "counters",
  "stats",
  "metrics",
];

/** The hooks of all features of a node. */
export class HookLists {
  readonly operations = new Operations();
  readonly context = contextClass();
  readonly admit: Callbacks["admit"][] = [];
  readonly beforeHandler: Callbacks["beforeHandler"][] = [];
  readonly beforeCommit: Callbacks["beforeCommit"][] = [];
  readonly afterTurn: Callbacks["afterTurn"][] = [];
  readonly onSettled: Callbacks["onSettled"][] = [];
  readonly onSpent: Callbacks["onSpent"][] = [];
  readonly onCharge: Callbacks["onCharge"][] = [];
  readonly onCommit: Callbacks["onCommit"][] = [];
  readonly onPartition: Callbacks["onPartition"][] = [];
  readonly onNode: Callbacks["onNode"][] = [];
  readonly pendingWork: Callbacks["pendingWork"][] = [];
  readonly reasonToStay: Callbacks["reasonToStay"][] = [];
  readonly finish: Callbacks["finish"][] = [];
  readonly onMessage: Callbacks["onMessage"][] = [];
  readonly onConnection: Callbacks["onConnection"][] = [];
  readonly status: Callbacks["status"][] = [];
  readonly counters: Callbacks["counters"][] = [];
  readonly stats: Callbacks["stats"][] = [];
  readonly metrics: Callbacks["metrics"][] = [];
  readonly reports: Partial<FeatureReports> = {};
  aroundHandler: AroundHandler | undefined = undefined;

  add(hooks: Hooks): void {
    const { context = {}, operations = {} } = hooks;
    for (const [name, member] of Object.entries(context)) this.context.define(name, member);
    this.operations.addAll(operations);
    Object.assign(this.reports, hooks.reports);
    assert(!this.aroundHandler || !hooks.aroundHandler, "only one feature can wrap handlers");
    this.aroundHandler ??= hooks.aroundHandler;
    for (const name of callbackNames) {
      if (hooks[name] !== undefined) (this[name] as unknown[]).push(hooks[name]);
    }
  }

  /** Describes the first work of any feature that keeps the node from `goal`. */
  workBefore(goal: Goal): string | undefined {
    for (const pendingWork of this.pendingWork) {
      const work = pendingWork(goal);
      if (work !== undefined) return work;
    }
    return undefined;
  }

  tellNode(event: NodeChange): void {
    for (const onNode of this.onNode) onNode(event);
  }
}
