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
import type { Entity } from "../../../state/entity.ts";
import type { TypedPlace } from "../../../state/initial-types.ts";
import { writtenOf } from "../../../state/plain.ts";
import { tryMigration } from "../../migration/migration.ts";
import { computeValues } from "../../search/indexed-values.ts";
import { loadMsMax } from "../load-bundle.ts";
import { deployedFrameOf } from "../stack-traces.ts";
import type { Findings } from "./findings.ts";
import { findMisfits, type RowCursor } from "./misfits.ts";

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

export class KeyTrial {
  /** Set while the trial of a key takes more than one slice of time. */
  paused: Paused | undefined;
  /** Set once the code had to be interrupted. No more keys are tried then. */
  danger: string | undefined;
  readonly #registered: RegisteredFunction;
  readonly #retyped: readonly TypedPlace[];
  readonly #findings: Findings;
  readonly #context = createContext();
  readonly #script = new Script("run()");
  #key = "";
  #failure: keyof typeof codeNames = "migrate-failed";
  /** The rest of the paused key's trial. */
  #begun: Iterator<RowCursor, void> | undefined;

  constructor(registered: RegisteredFunction, retyped: readonly TypedPlace[], findings: Findings) {
    this.#registered = registered;
    this.#retyped = retyped;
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
      count += 1;
      this.danger = `${codeNames[this.#failure]} did not end within ${timeout / 1_000} s for one key`;
      this.#findings.note(this.#failure, "interrupted", () => ({ key: this.#key }));
    }
    return count;
  }

  *#try(copy: Entity, earlier: Paused | undefined): Generator<RowCursor, void> {
    this.#key = splitEntityName(copy.name).key;
    const from = earlier?.[0] === this.#key ? earlier[1] : undefined;
    try {
      this.#failure = "migrate-failed";
      const migrated = from
        ? (tryMigration(copy, this.#registered)?.migrated ?? copy)
        : this.#migratedAndIndexed(copy);
      this.#failure = "misfit";
      const report = {
        // The message begins with the key's name, which an example has anyway.
        misfit: (field: string, { message }: Error) =>
          this.#note(field, message.slice(copy.name.length + 1)),
        dropped: (label: string) => this.#findings.note("hidden-field", label),
      };
      yield* findMisfits(migrated, this.#registered.shape, report, from);
    } catch (error) {
      this.#failed(error);
    }
  }

  #migratedAndIndexed(copy: Entity): Entity {
    const migrated = this.#migrated(copy);
    this.#findings.noteTypes(migrated, this.#retyped);
    this.#failure = "index-failed";
    const { reason, error, unindexed = [] } = computeValues(migrated, this.#registered);
    if (reason !== undefined) this.#failed(error);
    for (const name of unindexed)
      this.#findings.note("unindexed", name, () => ({ key: this.#key }));
    return migrated;
  }

  #migrated(entity: Entity): Entity {
    const { shape, code } = this.#registered;
    const trial = tryMigration(entity, this.#registered);
    if (trial === undefined) return entity;
    const { from, migrated, repeated } = trial;
    for (const field of repeated) this.#findings.note("repeated", field);
    this.#findings.note("migrated", `from version ${from} to ${code.version}`, () => ({
      key: this.#key,
      before: excerptOf(entity, shape),
      after: excerptOf(migrated, shape),
    }));
    return migrated;
  }

  #failed(error: unknown): void {
    const kind = error instanceof LatticeError ? error.code : "thrown";
    this.#note(`${kind} ${deployedFrameOf(error) ?? ""}`.trim(), messageOf(error));
  }

  #note(detail: string, message: string): void {
    this.#findings.note(this.#failure, detail, () => ({
      key: this.#key,
      error: shortened(readableText(message), 2 * shownLengthMax),
    }));
  }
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
