/**
 * The options of `startNode`, checked once. Unknown names are refused, because a misspelt option
 * that is ignored fails silently.
 */
import { acksNames } from "../definition/checks/shared-rules.ts";
import { callRules } from "../definition/calling/call-options.ts";
import { isFunctionDefinition, type Functions } from "../definition/function-definition.ts";
import {
  boolean,
  checkOptions,
  hidden,
  integer,
  invalid,
  isRecord,
} from "../definition/checks/options.ts";
import type { Authenticate, AuthOption } from "../runtime/clients/access.ts";
import type { Buggify } from "../runtime/buggify.ts";
import { watchdogModes, type Stall, type WatchdogMode } from "../features/quarantine/stall.ts";
import type { Acks } from "../model/acks.ts";
import { checkClusterName, checkFunctionName } from "../model/names.ts";
import { shown, shownForNumber } from "../model/shown.ts";
import type { Logger, LogLevel } from "../platform/platform.ts";
import { defaultPartitionCount, isPartitionCount } from "../ring/partition.ts";
import {
  checkBucketOptions,
  type BucketOptions,
  type BucketSettings,
  type FromOptions,
} from "./bucket-options.ts";
import {
  checkNetworkOptions,
  networkRules,
  type NetworkOptions,
  type NetworkSettings,
} from "./network-options.ts";
import {
  checkServerlessOptions,
  serverlessRules,
  type ServerlessOptions,
  type ServerlessSettings,
} from "./serverless-options.ts";

export interface NodeOptions<F extends Functions = Functions>
  extends NetworkOptions, ServerlessOptions {
  /**
   * The functions that this node runs, by name. All nodes of a cluster should have the same
   * functions.
   */
  readonly functions: F;
  /** Name of the cluster: nodes with different names never join each other. @default "default" */
  readonly cluster?: string | undefined;
  /**
   * Authenticates a client: turns its token, cookie or header into a principal with grants, or
   * refuses it. `tokenAuth` and `jwtAuth` cover the common cases.
   * @default every client may do everything
   */
  readonly auth?: AuthOption | undefined;
  /**
   * The number of nodes that must be alive before a cluster is created. A node is ready once that
   * many are alive and have created their partition replicas.
   * @default 1
   */
  readonly minNodes?: number | undefined;
  /** The node's failure zone. The replicas of a partition are spread over zones. @default "" */
  readonly zone?: string | undefined;
  /** The node's relative share of the load: a multiple of 0.1, 0.1 … 10. @default 1 */
  readonly weight?: number | undefined;
  /** Copies of every partition, 1 … 7; must be the same on all nodes. @default 3 */
  readonly replicas?: number | undefined;
  /**
   * The number of partitions that keys are spread over: a power of two, 1 … 4096, fixed for the
   * life of a cluster and the same on all nodes. Fewer make replicated calls cheaper and startup
   * faster; more spread the load more evenly, and are smaller to move.
   * @default the number of `dataDir`, the bucket or the joined cluster, else 256
   */
  readonly partitions?: number | undefined;
  /**
   * How many copies must hold a change before its call is answered, for functions that do not set
   * `acks`.
   * @default a majority of the owners, and their disks if they have a `dataDir`
   */
  readonly acks?: Acks | undefined;
  /**
   * The folder in which this node persists its data. Calls are answered once their changes are on
   * disk, so they survive a crash of all nodes at once, unless `acks` is `"majority"` or 1.
   * Each node needs its own folder, which also stores its id.
   * @default none: the cluster lives in memory
   */
  readonly dataDir?: string | undefined;
  /**
   * Whether idle keys leave memory for `dataDir` when memory gets scarce, so that the node can hold
   * more data than memory. They return when they are used, and handlers cannot tell.
   * @default false: every key stays in memory
   */
  readonly coldKeys?: boolean | undefined;
  /**
   * The prefix of an object store to which the cluster saves its state every few seconds, and from
   * which a new cluster continues: `"s3://shop/prod"` or `"file:///mnt/shop"`. All nodes need the
   * same one.
   * @default none
   */
  readonly bucket?: string | BucketOptions | undefined;
  /**
   * Starts a new cluster as a copy of the one in another bucket. The copy holds its timers, tasks,
   * sends and expiry until `latticework resume`. It needs an empty `bucket` and `dataDir`, except
   * when that same copy restarts.
   * @default none
   */
  readonly from?: string | FromOptions | undefined;
  /**
   * Whether to send callers the message (never the stack) of an error thrown by a handler on this
   * node. Messages can contain state, file names and addresses, and callers are not trusted. They
   * are logged either way.
   * @default false: callers get only `handler_error`, and the log has the cause
   */
  readonly exposeErrors?: boolean | undefined;
  /**
   * The maximum number of threads for `ctx.compute`, 1 … 256. They start on demand.
   * @default one fewer than the processors that the container's quota allows, at least 1
   */
  readonly computeThreads?: number | undefined;
  /**
   * The fraction of traces started on this node that are marked as sampled, 0 … 1. Tracers such as
   * OpenTelemetry record only those. Traces started by callers keep their own sampled flag.
   * @default 1
   */
  readonly traceShare?: number | undefined;
  /**
   * What the node does about a handler that blocks its event loop: `warn` has the other nodes
   * quarantine the call; `exit` also kills this process after the call's deadline, if the cluster
   * can continue without it; `always-exit` kills it in any case.
   * @default "warn"
   */
  readonly watchdog?: WatchdogMode | undefined;
  /**
   * Called when a handler blocks the event loop. The loop is still blocked, so only synchronous
   * work takes effect.
   */
  readonly onStall?: ((stall: Stall) => void) | undefined;
  /**
   * A level for the built-in logger (JSON lines on standard error), or your own. Each gets plain
   * copies of errors and fields, with credentials redacted.
   * @default "info"
   */
  readonly logger?: Logger | LogLevel | "silent" | undefined;
  /**
   * Aborting this signal makes the node leave. If the node is still starting, `startNode` fails
   * with `cancelled`.
   */
  readonly signal?: AbortSignal | undefined;
}

/** A node's options with defaults filled in, except for defaults that depend on the bound port. */
export interface NodeSettings extends NetworkSettings, ServerlessSettings, BucketSettings {
  readonly functions: Functions;
  readonly cluster: string;
  readonly auth: Authenticate | undefined;
  readonly minNodes: number;
  readonly zone: string;
  readonly weight: number;
  readonly replicas: number;
  readonly acks: Acks | undefined;
  readonly dataDir: string | undefined;
  readonly coldKeys: boolean;
  readonly exposeErrors: boolean;
  readonly computeThreads: number | undefined;
  readonly traceShare: number;
  readonly watchdog: WatchdogMode;
  readonly onStall: NodeOptions["onStall"];
  readonly signal: AbortSignal | undefined;
  /** The number of partitions: a power of two, fixed for the cluster's life. */
  readonly partitionCount: number;
  /**
   * Whether the `partitions` option was omitted, so that the count of the data folder, the bucket
   * or the joined cluster applies.
   */
  readonly takesOtherCount: boolean;
  /** How long a node that may create a cluster first waits for join addresses that are silent. */
  readonly joinWaitMs: number;
  /** How long `leave` may take before the node stops anyway. */
  readonly leaveBudgetMs: number;
  /** Overrides of internal limits, with which simulations provoke rare cases. */
  readonly buggify: Buggify | undefined;
}

const defaultJoinWaitMs = 3_000;
const defaultLeaveBudgetMs = 30_000;
const replicasMax = 7;
const partitionsMax = 4_096;
const computeThreadsMax = 256;
const zoneLengthMax = 128;

const rules = {
  functions: undefined,
  cluster: undefined,
  ...networkRules,
  ...serverlessRules,
  auth: {
    wanted: "a function that returns a principal",
    accepts: (value: unknown): value is Authenticate => typeof value === "function",
  },
  minNodes: { ...integer(1, 10_000), default: 1 },
  zone: {
    wanted: `a string of at most ${zoneLengthMax} characters`,
    accepts: (value: unknown): value is string =>
      typeof value === "string" && value.length <= zoneLengthMax,
    got: hidden,
    default: "",
  },
  weight: {
    wanted: "a multiple of 0.1 from 0.1 to 10",
    accepts: (value: unknown): value is number => isWeight(value as number),
    got: shownForNumber,
    default: 1,
  },
  replicas: { ...integer(1, replicasMax), default: 3 },
  partitions: {
    wanted: `a power of two from 1 to ${partitionsMax}`,
    accepts: (value: unknown): value is number =>
      integer(1, partitionsMax).accepts(value) && isPartitionCount(value),
    got: shownForNumber,
  },
  acks: {
    ...integer(1, replicasMax),
    accepts: (value: unknown): value is Acks =>
      acksNames.includes(value) || integer(1, replicasMax).accepts(value),
  },
  dataDir: {
    wanted: "the path of a folder",
    accepts: (value: unknown): value is string => typeof value === "string" && value !== "",
  },
  coldKeys: { ...boolean, default: false },
  bucket: undefined,
  from: undefined,
  exposeErrors: { ...boolean, default: false },
  computeThreads: integer(1, computeThreadsMax),
  traceShare: {
    wanted: "a number from 0 to 1",
    accepts: (value: unknown): value is number =>
      typeof value === "number" && value >= 0 && value <= 1,
    got: shownForNumber,
    default: 1,
  },
  watchdog: {
    wanted: `one of ${watchdogModes.join(", ")}`,
    accepts: (value: unknown): value is WatchdogMode =>
      (watchdogModes as readonly unknown[]).includes(value),
    default: "warn" as WatchdogMode,
  },
  onStall: {
    wanted: "a function",
    accepts: (value: unknown): value is (stall: Stall) => void => typeof value === "function",
  },
  logger: undefined,
  signal: callRules.signal,
};

/**
 * Validates the options of `startNode` and fills in defaults.
 * @throws LatticeError `invalid_argument` that names the option and what it takes
 */
export function checkNodeOptions(options: NodeOptions): NodeSettings {
  const checked = checkOptions("startNode", options, rules, "{ functions }");
  const { auth, minNodes, zone, weight, replicas, acks, dataDir, coldKeys } = checked;
  const { exposeErrors, computeThreads, traceShare, watchdog, onStall } = checked;
  const { functions, cluster = "default", signal } = options;
  checkFunctions("startNode", functions);
  checkClusterName(cluster);
  checkLogger(options.logger ?? "info");
  if (coldKeys && dataDir === undefined) {
    throw invalid("startNode", "coldKeys needs dataDir, the folder that idle keys move to");
  }
  const network = checkNetworkOptions(options, checked);
  const buckets = checkBucketOptions(options);
  const others = { ...network, ...buckets, functions, auth, dataDir, minNodes };
  return {
    ...network,
    ...buckets,
    ...checkServerlessOptions(options, checked, others),
    functions,
    cluster,
    auth,
    minNodes,
    zone,
    replicas,
    acks,
    dataDir,
    coldKeys,
    exposeErrors,
    computeThreads,
    traceShare,
    watchdog,
    onStall,
    signal,
    weight: tenthsOf(weight) / 10,
    partitionCount: checked.partitions ?? defaultPartitionCount,
    takesOtherCount: checked.partitions === undefined,
    joinWaitMs: defaultJoinWaitMs,
    leaveBudgetMs: defaultLeaveBudgetMs,
    buggify: undefined,
  };
}

/**
 * Validates a record of functions.
 * @throws LatticeError `invalid_argument` for an invalid name, or a value that is not a definition
 */
export function checkFunctions(where: string, functions: unknown): void {
  if (!isRecord(functions)) {
    throw invalid(where, "functions must be an object of definitions by name, such as { cart }");
  }
  for (const [name, definition] of Object.entries(functions)) {
    checkFunctionName(name);
    if (!isFunctionDefinition(definition)) {
      throw invalid(where, `functions.${name} was not made by defineFunction`);
    }
  }
}

const levels = ["debug", "info", "warn", "error", "silent"];
const logMethods = ["debug", "info", "warn", "error", "child"];

function checkLogger(logger: unknown): void {
  if (typeof logger === "string" && levels.includes(logger)) return;
  if (isRecord(logger) && logMethods.every((name) => typeof logger[name] === "function")) return;
  throw invalid(
    "startNode",
    `logger must be one of ${levels.join(", ")}, or an object with the methods ` +
      `${logMethods.join(", ")}; got ${shown(logger)}`,
  );
}

function isWeight(value: number): boolean {
  const tenths = tenthsOf(value);
  return tenths >= 1 && tenths <= 100 && Math.abs(value * 10 - tenths) < 1e-9;
}

function tenthsOf(weight: number): number {
  return Math.round(weight * 10);
}
