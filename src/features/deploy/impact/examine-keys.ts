/** Examines the keys that this node leads, for a limited time and without changing them. */
import type { Finding, FindingType } from "../../../model/deploy-impact.ts";
import { LatticeError } from "../../../model/error.ts";
import { splitEntityName, type PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { RegisteredFunction } from "../../../runtime/registry/registry.ts";
import { walkKeys } from "../../../runtime/scheduler/walk-keys.ts";
import type { Entity } from "../../../state/entity.ts";
import { versionOf } from "../../../state/envelope/code-version.ts";
import { filledFieldsOf, isFilled } from "../../../state/filled-fields.ts";
import { Findings } from "./findings.ts";
import { KeyTrial, type Paused, type Tried } from "./key-trial.ts";
import type { Plan } from "./plan.ts";

/**
 * A partition, the last of its keys that has been examined or "", and a later key of which only a part
 * has been. That key is counted already.
 */
export type Cursor = readonly [partition: PartitionId, after: string, paused?: Paused];

export interface Assignment {
  readonly plan: Plan;
  readonly cursors: readonly Cursor[];
  readonly durationMs: number;
}

export interface Examined {
  readonly keyCount: number;
  readonly findings: readonly Finding[];
  /** The work that is left, for lack of time or because the node no longer leads the partition. */
  readonly cursors: readonly Cursor[];
  readonly danger: string | undefined;
}

/** Copies of keys are collected until they have this size, and then examined together. */
const batchBytes = 16 * 1024;

/** @param code the definitions, if the new one is to be tried */
export async function examineKeys(
  runtime: Runtime,
  { plan, cursors, durationMs }: Assignment,
  code: Tried | undefined,
): Promise<Examined> {
  const { platform, walkPacer } = runtime;
  const untilAt = platform.clock.now() + durationMs;
  const findings = new Findings();
  const trial = code && new KeyTrial(code, plan, findings);
  const left = new Map(cursors.map((cursor) => [cursor[0], cursor]));
  let keyCount = 0;
  const isOver = (): boolean => trial?.danger !== undefined || platform.clock.now() >= untilAt;
  const examine = async ([partition, after, earlier]: Cursor): Promise<void> => {
    const counted = new Set([earlier?.[0]]);
    const count = (copy: Entity): void => {
      if (counted.has(keyOf(copy))) return;
      noteStored(copy, plan, code?.next, findings);
      if (plan.addedTtlMs !== undefined && copy.expireAt === undefined)
        findings.note({ type: "expiring", detail: String(plan.addedTtlMs) });
      keyCount += 1;
    };
    for await (const copies of batchesOf(runtime, plan, [partition, after])) {
      while (copies.length > 0) {
        if (walkPacer.mustWait()) await walkPacer.wait(plan.functionName);
        const done = copies.splice(0, trial?.trySome(copies, platform, earlier) ?? copies.length);
        done.forEach(count);
        if (done.length > 0) after = keyOf(done.at(-1)!);
        const paused = trial?.paused;
        left.set(partition, [partition, after]);
        if (paused !== undefined) {
          copies.slice(0, 1).forEach(count);
          counted.add(paused[0]);
          left.set(partition, [partition, after, paused]);
        }
        if (isOver()) return;
      }
    }
    left.delete(partition);
  };
  for (const cursor of cursors) {
    if (walkPacer.mustWait()) await walkPacer.wait(plan.functionName);
    await examine(cursor).catch((error: unknown) => {
      if (!(error instanceof LatticeError && error.code === "unavailable")) throw error;
    });
    if (isOver()) break;
  }
  return { keyCount, findings: findings.list, cursors: [...left.values()], danger: trial?.danger };
}

function keyOf({ name }: Entity): string {
  return splitEntityName(name).key;
}

/** Yields copies of a partition's keys that have state, except those of unfinished imports. */
async function* batchesOf(
  runtime: Runtime,
  { functionName }: Plan,
  [partition, after]: Cursor,
): AsyncGenerator<Entity[]> {
  let copies: Entity[] = [];
  let bytes = 0;
  await runtime.hooks.transactor?.settle(partition, [`${functionName}/`]);
  for await (const [, entity] of walkKeys(runtime, { functionName, partition, after })) {
    if (entity.isBlank || entity.isReserved || entity.hasExpired(runtime.expiryNow())) continue;
    copies.push(entity.clone());
    bytes += entity.byteSize;
    if (bytes < batchBytes) continue;
    yield copies;
    [copies, bytes] = [[], 0];
  }
  yield copies;
}

/** Notes what follows from a key's stored fields and version. */
function noteStored(
  entity: Entity,
  plan: Plan,
  next: RegisteredFunction | undefined,
  findings: Findings,
): void {
  const { isRemoved, loweredVersion = Infinity, skippedVersion = 0, isMigrateChanged } = plan;
  const note = (type: FindingType, detail: string | number): void =>
    findings.note({ type, detail: String(detail) });
  if (isRemoved) note("hidden-function", "");
  const hidden = hiddenFieldsOf(entity, plan);
  for (const field of hidden) note("hidden-field", field);
  const version = versionOf(entity);
  if (version < skippedVersion && hidden.length > 0) note("unmigrated", skippedVersion);
  if (version > loweredVersion) note("lowered", loweredVersion);
  if (isMigrateChanged === true && version >= next!.code.version) note("skipped", version);
}

/** The removed fields in which an entity holds data. */
function hiddenFieldsOf(entity: Entity, { removedFields, inRecords = [] }: Plan): string[] {
  if (removedFields.length === 0) return [];
  const ofRecords = inRecords.filter((field) => isFilled(entity, field)).map(({ label }) => label);
  const filled = [...filledFieldsOf(entity), ...ofRecords];
  return removedFields.filter((field) => filled.includes(field));
}
