/**
 * Runs new code's `migrate`, `index` and schemas on copies of keys, and interrupts code that does
 * not end.
 */
import { createContext, Script } from "node:vm";
import { valueToJson } from "../../../codec/value-json.ts";
import type { Shape } from "../../../definition/kinds.ts";
import type { FindingType } from "../../../model/deploy-impact.ts";
import { LatticeError } from "../../../model/error.ts";
import { splitEntityName } from "../../../model/ids.ts";
import { shortened } from "../../../model/shown.ts";
import type { Value } from "../../../model/value.ts";
import { readableText } from "../../../platform/readable-fields.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { RegisteredFunction } from "../../../runtime/registry/registry.ts";
import { sliceMs } from "../../../runtime/scheduler/time-slice.ts";
import { messageOf } from "../../../runtime/turns/turn-failures.ts";
import { Draft } from "../../../state/draft.ts";
import { stateShape } from "../../../state/drafts/state-shape.ts";
import type { Entity } from "../../../state/entity.ts";
import { versionOf } from "../../../state/envelope/code-version.ts";
import { contradictionsIn, unwrittenIn } from "../../../state/initial-types.ts";
import { changeOf, storedOtherwise } from "../../../state/other-kinds.ts";
import { writtenOf } from "../../../state/plain.ts";
import { tryMigration } from "../../migration/migration.ts";
import { computeValues } from "../../search/indexed-values.ts";
import { loadMsMax } from "../load-bundle.ts";
import { deployedFrameOf } from "../stack-traces.ts";
import { idOf, type Findings, type Subject } from "./findings.ts";
import { findMisfits, type RowCursor } from "./misfits.ts";
import type { Plan } from "./plan.ts";
import { RunningTrial } from "./running-trial.ts";

/** A key gets its function's deadline, but at least this long, as it does from the watchdog. */
const keyMsMin = 5_000;
const shownLengthMax = 200;
const shownRowsMax = 2;

/** The finding for a failure of each part of the code, and the part's name in messages. */
const codeNames = {
  "migrate-failed": "migrate",
  "index-failed": "index",
  misfit: "a schema",
} satisfies Partial<Record<FindingType, string>>;

/** A key whose trial has got as far as a row of one of its tables. */
export type Paused = readonly [key: string, at: RowCursor];

/** The definitions of a function in the code to try, and in the code that it is to replace. */
export interface Tried {
  readonly next: RegisteredFunction;
  readonly running: RegisteredFunction | undefined;
}

export class KeyTrial {
  /** Set while the trial of a key takes more than one slice of time. */
  paused: Paused | undefined;
  /** Set once the code had to be interrupted. No more keys are tried then. */
  danger: string | undefined;
  readonly #registered: RegisteredFunction;
  readonly #running: RegisteredFunction | undefined;
  readonly #plan: Plan;
  readonly #findings: Findings;
  readonly #context = createContext();
  readonly #script = new Script("run()");
  #key = "";
  #before: RunningTrial | undefined;
  /** The findings that the key has been counted for. */
  readonly #noted = new Set<string>();
  #failure: keyof typeof codeNames = "migrate-failed";
  /** The rest of the paused key's trial. */
  #begun: Iterator<RowCursor, void> | undefined;

  constructor({ next, running }: Tried, plan: Plan, findings: Findings) {
    this.#registered = next;
    this.#running = running;
    this.#plan = plan;
    this.#findings = findings;
  }

  /**
   * Tries copies from the start of a list for one slice of time, and returns how many are done,
   * which may be none. They share one time limit, because each limit starts a thread.
   * @param earlier the key at which an earlier turn has stopped, if any
   */
  trySome(copies: readonly Entity[], { clock }: Runtime["platform"], earlier?: Paused): number {
    const timeout = Math.min(Math.max(keyMsMin, this.#registered.settings.deadlineMs), loadMsMax);
    const untilAt = clock.now() + sliceMs;
    let count = 0;
    this.#context["run"] = (): void => {
      do {
        const step = (this.#begun ??= this.#try(copies[count]!, earlier)).next();
        this.paused = step.done === true ? undefined : [this.#key, step.value];
        if (step.done === true) [this.#begun, count] = [undefined, count + 1];
      } while (count < copies.length && clock.now() < untilAt);
    };
    try {
      this.#script.runInContext(this.#context, { timeout });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
      [this.#begun, this.paused, count] = [undefined, undefined, count + 1];
      // The new code has failed on this key, on which the running code does not even end.
      const isKnown = this.#before?.isAtWork === true;
      if (!isKnown)
        this.danger = `${codeNames[this.#failure]} did not end within ${timeout / 1_000} s for one key`;
      this.#note({ type: this.#failure, detail: "interrupted", isKnown });
    }
    return count;
  }

  *#try(copy: Entity, earlier: Paused | undefined): Generator<RowCursor, void> {
    const { shape } = this.#registered;
    const before = (this.#before = new RunningTrial(copy, this.#running));
    this.#key = splitEntityName(copy.name).key;
    this.#noted.clear();
    const from = earlier?.[0] === this.#key ? earlier[1] : undefined;
    try {
      this.#failure = "migrate-failed";
      const entity = from
        ? (tryMigration(copy, this.#registered)?.migrated ?? copy)
        : this.#migratedAndIndexed(copy, before);
      this.#failure = "misfit";
      const search = { running: () => before.seen, report: this.#note };
      yield* findMisfits({ entity, shape }, search, from);
    } catch (error) {
      this.#failed(error, before.seen === "failed");
    }
  }

  /** Notes what the new code cannot use of a key as it is stored. */
  #compare(copy: Entity, before: RunningTrial): void {
    const { dueVersion = 0 } = this.#plan;
    if (versionOf(copy) < dueVersion && before.fillsAnyOf(this.#registered.shape))
      this.#note({ type: "outdated", detail: String(dueVersion) });
    for (const field of stateShape(this.#registered.shape).fields) {
      const stored = storedOtherwise(copy, field);
      const isKnown = before.declares(field.name);
      if (stored) this.#note({ type: "other-kind", detail: changeOf(field, stored), isKnown });
    }
  }

  #migratedAndIndexed(copy: Entity, before: RunningTrial): Entity {
    const { retyped = [] } = this.#plan;
    this.#compare(copy, before);
    const migrated = this.#migrated(copy, before);
    for (const detail of contradictionsIn(migrated, retyped))
      this.#note({ type: "mistyped", detail });
    for (const { label, type } of unwrittenIn(migrated, retyped))
      this.#note({ type: "unwritten", detail: `${label} turns from null into ${type}` });
    this.#failure = "index-failed";
    const { reason, unindexed = [] } = computeValues(migrated, this.#registered);
    for (const name of reason === undefined ? [] : unindexed) {
      const alone = computeValues(migrated, this.#registered, { names: [name] });
      if (alone.reason !== undefined) this.#failed(alone.error, before.failsIndex(name), name);
    }
    return migrated;
  }

  #migrated(entity: Entity, before: RunningTrial): Entity {
    const { shape, code } = this.#registered;
    const trial = tryMigration(entity, this.#registered);
    if (trial === undefined) return entity;
    const { from, migrated, repeated } = trial;
    for (const field of repeated)
      this.#note({ type: "repeated", detail: field, isKnown: before.repeats(field) });
    const detail = `from version ${from} to ${code.version}`;
    this.#findings.note({ type: "migrated", detail }, () => ({
      key: this.#key,
      before: excerptOf(entity, shape),
      after: excerptOf(migrated, shape),
    }));
    return migrated;
  }

  /** @param name of the indexed value that has failed */
  #failed(error: unknown, isKnown: boolean, name?: string): void {
    const kind = error instanceof LatticeError ? error.code : "thrown";
    const detail = [name, kind, deployedFrameOf(error)].filter(Boolean).join(" ");
    this.#note({ type: this.#failure, detail, isKnown }, messageOf(error));
  }

  readonly #note = (subject: Subject, message?: string): void => {
    if (this.#noted.has(idOf(subject))) return;
    this.#noted.add(idOf(subject));
    this.#findings.note(subject, () => ({
      key: this.#key,
      ...(message && { error: shortened(readableText(message), 2 * shownLengthMax) }),
    }));
  };
}

/** An entity's written fields as JSON, with the first rows of tables, and long values cut short. */
function excerptOf(entity: Entity, shape: Shape): unknown {
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime });
  draft.readAsStored();
  const fields = Object.entries(writtenOf(entity, shape)).map(([name, plain]) => {
    const table = shape[name]!.kind === "table" ? (draft.view[name] as Rows) : undefined;
    const json = valueToJson(
      table ? { size: table.size, first: table.range({ limit: shownRowsMax }) } : plain,
    );
    const text = typeof json === "string" ? json : JSON.stringify(json);
    return [name, text.length > shownLengthMax ? shortened(text, shownLengthMax) : json] as const;
  });
  return Object.fromEntries(fields);
}

interface Rows {
  readonly size: number;
  readonly range: (options: { readonly limit: number }) => Value;
}
