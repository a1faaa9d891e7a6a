/** The options of `startNode` for deploys, usage, and stopping when idle. */
import {
  boolean,
  checkOptions,
  invalid,
  milliseconds,
  type Checked,
} from "../definition/checks/options.ts";
import { codeFunction } from "../features/deploy/code-store.ts";
import type { UsageOptions } from "../features/usage/usage-event.ts";

export interface ServerlessOptions {
  /**
   * Runs the code that `latticework deploy` uploads, in place of `functions`. With `auth`, a deploy
   * needs the grant `deploy`; without, it must come from this machine.
   * @default false
   */
  readonly acceptDeploys?: boolean | undefined;
  /**
   * Reports what each principal uses of each function, for billing.
   * @default usage is not counted
   */
  readonly usage?: UsageOptions | undefined;
  /**
   * Makes the node leave when it is unused. It requires a single node with a `dataDir` or a `bucket`.
   * @default the node stays
   */
  readonly idle?: IdleOptions | undefined;
}

export interface IdleOptions {
  /**
   * The node leaves after this many milliseconds without clients, calls, sends or running tasks.
   */
  readonly afterMs: number;
  /**
   * The file to which an idle node, before it leaves, writes the due time of its next timer, in
   * seconds since the epoch. The file is empty if there is no timer. Your supervisor must start the
   * node again by that time.
   * @default none: timers and waiting tasks keep the node awake
   */
  readonly wakeFile?: string | undefined;
}

export interface ServerlessSettings {
  readonly acceptDeploys: boolean;
  readonly usage: { readonly to: UsageOptions["to"]; readonly everyMs: number } | undefined;
  readonly idle: IdleOptions | undefined;
}

/** The other settings of a node that the serverless options are checked against. */
interface OtherSettings {
  readonly functions: object;
  readonly auth: unknown;
  readonly insecure: boolean;
  readonly dataDir: string | undefined;
  readonly bucket: object | undefined;
  readonly join: readonly string[];
  readonly minNodes: number;
}

export const serverlessRules = {
  acceptDeploys: { ...boolean, default: false },
  usage: undefined,
  idle: undefined,
};

const dayMs = 86_400_000;
const isPath = (value: unknown): value is string => typeof value === "string" && value !== "";
const usageRules = {
  to: {
    wanted: "the path of a file, or a function",
    accepts: (value: unknown): value is UsageOptions["to"] =>
      isPath(value) || typeof value === "function",
  },
  everyMs: { ...milliseconds(dayMs), default: 60_000 },
};
const idleRules = {
  afterMs: milliseconds(365 * dayMs),
  wakeFile: { wanted: "the path of a file", accepts: isPath },
};

/** Validates `acceptDeploys`, `usage` and `idle`. @throws LatticeError `invalid_argument` */
export function checkServerlessOptions(
  { usage, idle }: ServerlessOptions,
  { acceptDeploys }: Checked<typeof serverlessRules>,
  others: OtherSettings,
): ServerlessSettings {
  if (acceptDeploys) checkDeploys(others);
  return {
    acceptDeploys,
    usage: usage === undefined ? undefined : checkUsage(usage),
    idle: idle === undefined ? undefined : checkIdle(idle, others),
  };
}

function checkDeploys({ functions, auth, insecure }: OtherSettings): void {
  if (insecure && auth === undefined) {
    throw invalid(
      "startNode",
      "with acceptDeploys (--accept-deploys) and insecure, anybody on the network could run code " +
        "here: give the nodes auth",
    );
  }
  if (codeFunction in functions) {
    throw invalid("startNode", `with acceptDeploys, the function name ${codeFunction} is reserved`);
  }
}

function checkUsage(usage: UsageOptions): ServerlessSettings["usage"] {
  const { to, everyMs } = checkOptions("usage", usage, usageRules, '{ to: "usage.ndjson" }');
  if (to === undefined) throw invalid("usage", `to must be ${usageRules.to.wanted}`);
  return { to, everyMs: Math.ceil(everyMs) };
}

function checkIdle(
  idle: IdleOptions,
  { dataDir, bucket, join, minNodes }: OtherSettings,
): IdleOptions {
  const { afterMs, wakeFile } = checkOptions("idle", idle, idleRules, "{ afterMs: 300_000 }");
  if (afterMs === undefined) throw invalid("idle", `afterMs must be ${idleRules.afterMs.wanted}`);
  if (dataDir === undefined && bucket === undefined) {
    const advice = "add dataDir (--data-dir) or bucket (--bucket)";
    throw invalid("startNode", `idle (--idle-exit) would lose all state: ${advice}`);
  }
  if (join.length > 0 || minNodes > 1) {
    const why = "other nodes would keep waking it: leave out join and minNodes";
    throw invalid("startNode", `idle (--idle-exit) is for a single node; ${why}`);
  }
  return { afterMs, wakeFile };
}
