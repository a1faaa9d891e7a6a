/**
 * Defines a feature and the services that the runtime offers to features. Their hooks are in
 * `hooks.ts`.
 */
import type { HandleCallee } from "../definition/calling/handle.ts";
import type { Functions } from "../definition/function-definition.ts";
import type { LatticeError } from "../model/error.ts";
import type { BootId, NodeId } from "../model/ids.ts";
import type { Compute } from "../platform/compute.ts";
import type { Step } from "../wire/step-messages.ts";
import type { Buggify } from "./buggify.ts";
import type { AddressCache } from "./calls/address-cache.ts";
import type { NodeCaller } from "./calls/node-caller.ts";
import type { NodeRequests } from "./calls/node-requests.ts";
import type { ClientSessions } from "./clients/client-sessions.ts";
import type { ClusterDriver } from "./cluster/cluster-driver.ts";
import type { GenerationFence } from "./cluster/generation.ts";
import type { Routes } from "./cluster/routes.ts";
import type { EventPublisher } from "./diagnostics/event-publisher.ts";
import type { Defects } from "./diagnostics/defects.ts";
import type { NodeDisk } from "./disk/node-disk.ts";
import type { Access } from "./clients/access.ts";
import type { CodeSwitch } from "./registry/next-code.ts";
import type { HookLists, Hooks } from "./hooks.ts";
import type { OutboxDelivery } from "./outbox/outbox-delivery.ts";
import type { Operations } from "./operations.ts";
import type { DormantKeys } from "./partitions/dormant-keys.ts";
import type { MemoryPressureMonitor } from "./partitions/memory-pressure-monitor.ts";
import type { Partitions } from "./partitions/partitions.ts";
import type { Housekeeping } from "./scheduler/housekeeping.ts";
import type { Pacer } from "./scheduler/pacer.ts";
import type { Scheduler } from "./scheduler/scheduler.ts";
import type { TurnServices } from "./turns/turn-services.ts";
import type { Turns } from "./turns/turns.ts";

/**
 * A factory that creates a feature (a runtime plug-in), once for each node. It returns the
 * feature's hooks, plus any members that the feature offers to other code.
 */
export type Feature<T extends Hooks = Hooks> = (runtime: Runtime, options: FeatureOptions) => T;

/** What features need from the code that starts a node. A feature adds its field by augmenting this. */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type -- features add the members
export interface FeatureOptions {}

export interface Runtime extends TurnServices {
  readonly self: NodeId;
  readonly boot: BootId;
  /** The boot id of the last process that used this node's data folder, if any. */
  readonly previousBoot: BootId | undefined;
  /** The node's data folder, if it has one: its record about itself, caches, and files of features. */
  readonly disk:
    | Pick<
        NodeDisk,
        | "folder"
        | "owner"
        | "note"
        | "ownerSynced"
        | "failure"
        | "openCache"
        | "mayWriteTogether"
        | "together"
      >
    | undefined;
  /**
   * Returns the cluster's time in milliseconds, like `ctx.now`. All nodes share this clock, so a
   * time stays meaningful after the primary changes.
   */
  readonly clusterNow: () => number;
  /**
   * Whether the cluster is paused after a restore, and must not begin any work by itself: no timers,
   * tasks, sends or events. When that ends, `onPartition` is called for all partitions.
   */
  readonly isHeld: () => boolean;
  /** The cluster time by which expiry is judged. It stands still while the cluster is held. */
  readonly expiryNow: () => number;
  /** Schedules delayed work. Its jobs are canceled when the node stops. */
  readonly scheduler: Scheduler;
  /** Collects the commits that nobody waits for. */
  readonly housekeeping: Housekeeping;
  /** Paces searches and the steps of tasks. */
  readonly pacer: Pacer;
  /** Paces walks over keys. They have a slice of their own, so that busy tasks cannot starve them. */
  readonly walkPacer: Pacer;

  readonly addresses: AddressCache;
  /**
   * Runs handlers, and the feature's own changes (`runInternal`), on keys whose primary is this
   * node.
   */
  readonly turns: Turns;
  /** Read access to the partition replicas on this node. */
  readonly partitions: Pick<
    Partitions,
    | "replica"
    | "epoch"
    | "held"
    | "visible"
    | "isPrimary"
    | "isServing"
    | "look"
    | "partitionOf"
    | "confirmTerm"
    | "leases"
    | "budget"
    | "retryBytes"
    | "stage"
    | "refound"
    | "supersede"
    | "discard"
  >;
  readonly dormantKeys: Pick<DormantKeys, "announceAgain">;
  /** The sends that this node has yet to deliver. */
  readonly outbox: Pick<OutboxDelivery, "heapBytes" | "unanswered" | "gather">;
  readonly memory: Pick<MemoryPressureMonitor, "fullOwner" | "isTight" | "level" | "keptShare">;
  /** Keeps the current images of cold keys readable until the returned function is called. */
  readonly pinLog: () => (() => void) | undefined;
  readonly compute: Compute;

  /** Makes calls to any key, whichever node is its primary. */
  readonly caller: Pick<NodeCaller, "id" | "call" | "callUntil" | "change" | "close">;
  /** Watches any key for changes, whichever node is its primary. */
  readonly follow: HandleCallee["watch"];
  /** Sends requests to a particular node. */
  readonly requests: Pick<NodeRequests, "peers" | "ask" | "askAll" | "askPrimary" | "reaches">;
  /** Sends a step of a transaction over the link to another node. Returns false if there is none. */
  readonly sendStep: (node: NodeId, step: Step) => boolean;
  /** Whether the node saves to a bucket. */
  readonly hasBucket: boolean;
  /**
   * A token that lets a client connection act as this node. Peers that are linked to this node
   * accept it, and grant the permissions of a node (the principal `ofNodes`).
   */
  readonly ownToken: string;
  /** Decides which `auth` authenticates this node's clients. */
  readonly access: Pick<Access, "isOpen" | "use" | "useForOperators" | "withhold" | "lockoutOf">;
  readonly operations: Pick<Operations, "get" | "isForClients" | "authorize">;
  readonly hooks: Pick<
    HookLists,
    "tellNode" | "workBefore" | "prepareCode" | "of" | "admit" | "transactor"
  >;
  readonly routes: Pick<Routes, "primaryOf" | "ownersOf" | "partitionCount" | "epoch">;
  readonly cluster: Pick<ClusterDriver, "members" | "unheard" | "loopDelaysMs">;
  /** Whether this node has created or found its cluster. */
  readonly hasCluster: () => boolean;
  /** Looks for a node of the cluster at an address. */
  readonly dial: (address: string) => void;
  readonly fence: Pick<
    GenerationFence,
    "generation" | "genesis" | "heldAt" | "begin" | "hold" | "resume" | "learn"
  >;
  readonly clients: Pick<
    ClientSessions,
    "isConnected" | "push" | "hasRoom" | "announceLeaving" | "close"
  >;

  /** Replaces the function definitions from the next turn on. */
  readonly replaceFunctions: (functions: Functions, change: CodeSwitch) => void;
  /** Stops the node because of an unrecoverable error. */
  readonly fatal: (error: LatticeError) => void;

  /** Publishes diagnostic events for operators. */
  readonly events: Pick<EventPublisher, "tell">;
  /** Catches and reports exceptions of background work. */
  readonly defects: Defects;
  readonly buggify: Buggify;

  /**
   * Returns another feature of this node, which must come before the caller in the list of
   * features.
   */
  use<T extends Hooks>(feature: Feature<T>): T;
}
