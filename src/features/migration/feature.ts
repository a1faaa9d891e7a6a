/** Migration: brings older state up to the version of its function, in the same commit as a turn. */
import { DataError } from "../../model/data-error.ts";
import type { LatticeError } from "../../model/error.ts";
import { LogThrottle } from "../../runtime/diagnostics/log-throttle.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown, messageOf, nothing, turnError } from "../../runtime/turns/turn-failures.ts";
import { turnLogger } from "../../runtime/turns/turn-log.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { changedKindsOf } from "./changed-kinds.ts";
import { FailedMigrations } from "./failed-migrations.ts";
import { migrate, migrationSite, tryMigration } from "./migration.ts";
import { emptyHandler, migrateOperation, migrationStorer } from "./store.ts";

const changesAgain =
  "migrate would change these fields again if it ran again, so it will fail for keys that older code writes " +
  "in a rolling deploy or after a rollback: let it fill new fields, and leave the old ones as they are";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    failedMigrations: FailedMigrations["byFunction"];
    changedKinds(): Promise<readonly string[]>;
    migrationFailure(words: readonly string[]): ReturnType<FailedMigrations["check"]>;
  }
}

interface Migrations extends Hooks {
  readonly failed: FailedMigrations;
  /** Stores a key's migration, without a call of a handler. */
  readonly store: ReturnType<typeof migrationStorer>;
}

export function migrationFeature(runtime: Runtime): Migrations {
  const { platform, settings, turns } = runtime;
  const store = migrationStorer(runtime);
  const failed = new FailedMigrations(runtime);
  const throttle = new LogThrottle(platform.timers, platform.logger);
  const warned = new WeakSet<RegisteredFunction>();
  /** Reports a failed `migrate` to operators, and returns the error for the caller. */
  const noteFailure = (turn: Turn, from: number, error: unknown): LatticeError => {
    if (throttle.admits(`${turn.operation.function.name} migrate failed`))
      logThrown(turnLogger(turn, platform.logger), "migrate failed", error);
    const told = migrationFailed(turn, from, error, settings.exposeErrors);
    failed.add(turn.draft!.entity, error);
    turns.meter.failures.threw(told, error);
    return turn.refuse(told);
  };
  return {
    failed,
    store,
    onCommit: (_partition, entity) => failed.committed(entity),
    onPartition: (partition) => failed.forgetPartition(partition),
    reports: {
      failedMigrations: () => failed.byFunction(),
      changedKinds: () => changedKindsOf(runtime),
      migrationFailure: ([name = ""]) => failed.check(name),
    },
    operations: { [migrateOperation]: emptyHandler(runtime) },
    ifUsed: {
      by: ({ code }) => code.migrates,
      beforeHandler: (turn, entity) => {
        const { isInternal, function: registered } = turn.operation;
        if (isInternal) return;
        const from = turn.draft!.outdatedSince;
        if (from === undefined) return;
        const deadlineAt = isUnattended(turn.request) ? Infinity : turn.request.deadlineAt;
        const refusal = registered.userCode.refusal(migrationSite(entity), deadlineAt);
        if (refusal !== undefined) throw turn.refuse(refusal);
        // Whether it fails depends on the state, as with a handler.
        turn.hasRun = true;
        try {
          const fields = migrate(turn.draft!, entity, registered);
          if (fields.length > 0 && !warned.has(registered)) {
            warned.add(registered);
            turnLogger(turn, platform.logger).warn(changesAgain, { fields });
          }
        } catch (error) {
          throw noteFailure(turn, from, error);
        }
        turn.draft!.onOverflow = () => {
          try {
            tryMigration(entity, registered);
          } catch (error) {
            const told = noteFailure(turn, from, error);
            if (isUnattended(turn.request)) throw told;
          }
        };
        if (turn.operation.isQuery && turn.draft!.writesRows) void store(entity.name);
      },
    },
  };
}

/**
 * Builds the error for a failed `migrate`. For sends and timers the error is retryable, so that
 * they run once a fix is deployed. For other calls it is final.
 */
function migrationFailed(
  turn: Turn,
  from: number,
  thrown: unknown,
  exposeErrors: boolean,
): LatticeError {
  const { version } = turn.operation.function.settings;
  const steps = `from version ${from} to ${version}`;
  const why = DataError.is(thrown) ? thrown.problem : messageOf(thrown);
  const what =
    exposeErrors || DataError.is(thrown)
      ? `migrate ${steps} failed: ${why}`
      : `migrate ${steps} failed; the log of its node says why (exposeErrors tells callers)`;
  const code = isUnattended(turn.request) ? "unavailable" : "handler_error";
  return turnError(turn, code, `${what}; ${nothing}`, exposeErrors ? { cause: thrown } : {});
}
