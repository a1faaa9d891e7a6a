/**
 * Lists the features that a node offers beyond plain calls. Their hooks run in list order, and each
 * feature comes after those it uses.
 */
import { backupFeature } from "../features/backup/feature.ts";
import { broadcastFeature } from "../features/broadcast/feature.ts";
import { bucketFeature } from "../features/bucket/feature.ts";
import { certificateFeature } from "../features/certificate/feature.ts";
import { computeFeature } from "../features/compute/feature.ts";
import { conflictsFeature } from "../features/conflicts/feature.ts";
import { connectorsFeature } from "../features/connectors/feature.ts";
import { deployFeature } from "../features/deploy/feature.ts";
import { documentsFeature } from "../features/documents/feature.ts";
import { eventsFeature } from "../features/events/feature.ts";
import { expiryFeature } from "../features/expiry/feature.ts";
import { failedSendsFeature } from "../features/failed-sends/feature.ts";
import { idleFeature } from "../features/idle/feature.ts";
import { jobsFeature } from "../features/jobs/feature.ts";
import { lostPartitionsFeature } from "../features/lost-partitions/feature.ts";
import { memoryFeature } from "../features/memory/feature.ts";
import { migrationFeature } from "../features/migration/feature.ts";
import { quarantineFeature } from "../features/quarantine/feature.ts";
import { rowsFeature } from "../features/rows/feature.ts";
import { searchFeature } from "../features/search/feature.ts";
import { slowCallsFeature } from "../features/slow-calls/feature.ts";
import { tasksFeature } from "../features/tasks/feature.ts";
import { timersFeature } from "../features/timers/feature.ts";
import { transactionsFeature } from "../features/transactions/feature.ts";
import { openChangesFeature } from "../features/transactions/open-changes.ts";
import { uniqueFeature } from "../features/unique/feature.ts";
import { usageFeature } from "../features/usage/feature.ts";
import { watchFeature } from "../features/watch/feature.ts";
import type { Feature } from "../runtime/feature.ts";
import type { Hooks } from "../runtime/hooks.ts";
import type { FunctionStats } from "./stats.ts";
import type { NodeCounters, NodeStatus } from "./status.ts";

/**
 * Narrows `Hooks` so that the compiler checks what features report against the node's public types.
 * Features cannot import those types themselves.
 */
interface CheckedHooks extends Hooks {
  readonly status?: () => Partial<NodeStatus>;
  readonly counters?: () => Partial<NodeCounters>;
  readonly stats?: (functionNames: readonly string[]) => readonly Partial<FunctionStats>[];
}

export const allFeatures: readonly Feature[] = [
  // Deploys come first: no other hook may run users' code before the deployed code is loaded.
  deployFeature,
  quarantineFeature,
  migrationFeature,
  openChangesFeature,
  broadcastFeature,
  watchFeature,
  documentsFeature,
  searchFeature,
  rowsFeature,
  timersFeature,
  expiryFeature,
  memoryFeature,
  eventsFeature,
  tasksFeature,
  transactionsFeature,
  uniqueFeature,
  connectorsFeature,
  failedSendsFeature,
  computeFeature,
  backupFeature,
  bucketFeature,
  lostPartitionsFeature,
  jobsFeature,
  usageFeature,
  slowCallsFeature,
  conflictsFeature,
  certificateFeature,
  idleFeature,
] satisfies Feature<CheckedHooks>[];
