/**
 * Runs the schema of a state field on a value. Every node must read a stored value in the same way,
 * at any time and as often as it likes. So a schema has to be synchronous, give the same output in
 * every run, and leave its own output unchanged. Whenever it changes a value, it is tested for that.
 */
import { sameValue } from "../../codec/same-value.ts";
import { isError, isPlainObject, isThenable } from "../../model/any-realm.ts";
import { copyOf } from "../../model/copy-value.ts";
import { DataError } from "../../model/data-error.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError, type InputIssue } from "../../model/error.ts";
import { checkValue } from "../../model/value-check.ts";
import { maxValueDepth, setProperty, type Value } from "../../model/value.ts";
import {
  clockShiftMs,
  isTimeOfLoading,
  noteDeclared,
  waitForClockTick,
  withClockShifted,
} from "./clock-defaults.ts";
import { plainIssue } from "./schema-refusal.ts";
import type { SchemaResult, StandardSchema } from "./standard-schema.ts";

/** Why a schema has no usable output for a value. */
export class Misfit {
  /** Where in the value the trouble is, and what the schema says about it. This may quote data. */
  readonly issue: InputIssue | undefined;
  /** What is wrong with the schema itself, if the value is not to blame. This never quotes data. */
  readonly defect: string | undefined;

  constructor(issue: InputIssue | undefined, defect?: string) {
    this.issue = issue;
    this.defect = defect;
  }

  /** Describes the issue, for a value that is called `name`. */
  at(name: string): string {
    if (this.issue === undefined) return name;
    const { path, message } = this.issue;
    return [name, ...path].join(".") + (message === "" ? "" : ` (${message})`);
  }
}

const defects = {
  promise:
    "returns a promise; use a schema that answers at once, as those of Zod, Valibot and ArkType do, " +
    "and leave asynchronous checks to handler(schema, run)",
  noValue:
    "has an output that cannot be stored; use numbers for times, and plain data instead of classes",
  changes:
    "gives another output each time that it runs, or depends on the clock; use a constant default, " +
    "and let the handler write values such as ctx.now()",
  rejectsItself:
    "rejects its own output; make each default and each result of a transform fit, as in " +
    "z.email().nullable().default(null)",
  changesAgain:
    "changes its own output, and would do so at every read; use only transforms that can be " +
    "repeated, such as trim, and in Zod, .prefault({}) for an object whose fields have defaults",
};

/** The defects that have shown in each schema's use, and that no value is to blame for. */
const lastingDefects = new WeakMap<StandardSchema, string>();

export function lastingDefectOf(schema: StandardSchema): string | undefined {
  return lastingDefects.get(schema);
}

function lasting(schema: StandardSchema, misfit: Misfit): Misfit {
  if (misfit.defect !== undefined) lastingDefects.set(schema, misfit.defect);
  return misfit;
}

/** Returns the schema's output for a value. That is `value` itself if the schema changes nothing. */
export function outputOf(schema: StandardSchema, value: Value | undefined): Value | Misfit {
  const first = run(schema, value);
  if (first instanceof Misfit) return lasting(schema, first);
  if (!holdsInstance(first)) {
    if (value !== undefined && sameValue(value, first)) return value;
    const completed = withKnownDefaults(schema, value, first);
    if (completed !== undefined) return completed;
  }
  const output = storable(first);
  if (output instanceof Misfit) return holdsInstance(first) ? lasting(schema, output) : output;
  const second = run(schema, output);
  if (second instanceof Misfit)
    return new Misfit(second.issue, second.defect ?? defects.rejectsItself);
  const changed = differenceOf(output, second);
  if (changed !== undefined) return new Misfit(changed, defects.changesAgain);
  const misfit = changeBetweenRuns(schema, value, output);
  if (misfit !== undefined) return lasting(schema, misfit);
  noteDefaults(schema, value, output);
  return output;
}

/** Whether an output has an instance of a class at any depth, which `sameValue` would not notice. */
function holdsInstance(output: unknown, depth = 0): boolean {
  if (typeof output !== "object" || output === null || depth > maxValueDepth) return false;
  if (Array.isArray(output)) return output.some((item) => holdsInstance(item, depth + 1));
  if (!isPlainObject(output)) return !ArrayBuffer.isView(output);
  for (const name in output)
    if (typeof output[name] === "object" && holdsInstance(output[name], depth + 1)) return true;
  return false;
}

type Columns = Readonly<Record<string, Value>>;

/** For each schema, the defaults of its columns that have passed all tests. */
const knownDefaults = new WeakMap<StandardSchema, Map<string, Value>>();
const knownDefaultsMax = 256;

function noteDefaults(schema: StandardSchema, value: Value | undefined, output: Value): void {
  if (!isPlainObject(value) || !isPlainObject(output)) return;
  let known = knownDefaults.get(schema);
  if (known === undefined) knownDefaults.set(schema, (known = new Map<string, Value>()));
  for (const [name, item] of Object.entries(output as Columns))
    if (!Object.hasOwn(value, name) && known.size < knownDefaultsMax) known.set(name, copyOf(item));
}

/**
 * Returns an output that differs from its input only by known defaults, or else `undefined`. So the
 * old rows of a table do not each repeat the tests.
 */
function withKnownDefaults(
  schema: StandardSchema,
  value: Value | undefined,
  output: unknown,
): Value | undefined {
  const known = knownDefaults.get(schema);
  if (known === undefined || !isPlainObject(value) || !isPlainObject(output)) return undefined;
  const completed: Record<string, Value> = { ...(value as Columns) };
  for (const name of Object.keys(output)) {
    const item = Object.hasOwn(value, name) ? undefined : known.get(name);
    if (item !== undefined) setProperty(completed, name, copyOf(item));
  }
  return sameValue(completed, output) ? completed : undefined;
}

/**
 * Returns the schema of a table or a map.
 * @throws LatticeError `invalid_argument` if it answers with a promise whatever the value, as Yup does
 */
export function checkSynchronous(kind: string, schema: StandardSchema): StandardSchema {
  noteDeclared(schema);
  // Zod makes promises only for some values, and its getters may name schemas that do not exist yet.
  if (schema["~standard"].vendor === "zod") return schema;
  const output = run(schema, undefined);
  if (!(output instanceof Misfit) || output.defect === undefined) return schema;
  throw new LatticeError("invalid_argument", `crdt.${kind}: the schema ${output.defect}`);
}

/** @throws LatticeError `invalid_argument` unless the schema's output for `{}` can begin a record */
export function initialOfRecord(schema: StandardSchema): Value {
  const example = 'crdt.record(z.object({ name: z.string().default("") }))';
  const advice = `give each field a default, as in ${example}`;
  noteDeclared(schema);
  const initial = initialOf(outputOf(schema, {}), "record", advice);
  if (isPlainObject(initial) && Object.keys(initial).length > 0) return initial;
  throw new LatticeError("invalid_argument", `crdt.record: the schema has no fields; ${advice}`);
}

/** @throws LatticeError `invalid_argument` unless the schema has an output for `given` */
export function initialOfRegister(schema: StandardSchema, given: unknown): Value {
  const initial = given === undefined ? undefined : checkValue(given, "crdt.register: initial");
  const advice =
    "give it an initial value that fits, as in crdt.register(z.int(), 0) or " +
    "crdt.register(z.int().default(0))";
  noteDeclared(schema);
  return initialOf(outputOf(schema, initial), "register", advice);
}

function initialOf(output: Value | Misfit, kind: string, advice: string): Value {
  if (!(output instanceof Misfit)) return output;
  const problem = output.defect === undefined ? advice : `the schema ${output.defect}`;
  throw new LatticeError("invalid_argument", `crdt.${kind}: ${output.at("initial")}: ${problem}`);
}

/** Runs a schema once. It gets a copy, because a transform may change its input in place. */
function run(schema: StandardSchema, value: Value | undefined): unknown {
  let result: SchemaResult<unknown> | PromiseLike<unknown>;
  try {
    result = schema["~standard"].validate(value === undefined ? value : copyOf(value));
  } catch (error) {
    return thrown(error);
  }
  if (isThenable(result)) {
    result.then(undefined, noop);
    return thrownInZod(schema, value) ?? new Misfit(undefined, defects.promise);
  }
  if (result.issues === undefined) return result.value;
  const [first] = result.issues;
  return new Misfit(first && plainIssue(first));
}

function thrown(error: unknown): Misfit {
  return new Misfit(plainIssue({ message: isError(error) ? error.message : "it has thrown" }));
}

/** Zod also returns a promise if a refinement throws. Its own method tells that from an asynchronous one. */
function thrownInZod(schema: StandardSchema, value: Value | undefined): Misfit | undefined {
  if (schema["~standard"].vendor !== "zod" || !("safeParse" in schema)) return undefined;
  try {
    (schema.safeParse as (value: unknown) => unknown)(value === undefined ? value : copyOf(value));
  } catch (error) {
    if (!isError(error) || !error.constructor.name.includes("ZodAsyncError")) return thrown(error);
  }
  return undefined;
}

/** Returns a copy of an output that shares nothing with the schema's defaults. */
function storable(output: unknown): Value | Misfit {
  if (output === undefined) return new Misfit({ path: [], message: "the output is undefined" });
  try {
    return copyOf(checkValue(output, "output"));
  } catch (error) {
    if (!DataError.is(error)) throw error;
    return new Misfit({ path: [], message: error.message }, defects.noValue);
  }
}

/** Names the first column in which another output differs from a value, if they differ. */
function differenceOf(value: Value, output: unknown): InputIssue | undefined {
  if (sameValue(value, output)) return undefined;
  // A property that is `undefined` is no difference, since it would not be stored.
  const other = storable(output);
  if (sameValue(value, other)) return undefined;
  const path: string[] = [];
  if (isPlainObject(value) && isPlainObject(other)) {
    const [ours, theirs] = [value, other] as Readonly<Record<string, Value>>[];
    path.push(...Object.keys(value).filter((name) => !sameValue(ours![name]!, theirs![name])));
  }
  return { path: path.slice(0, 1), message: "" };
}

/** For each schema, the sets of columns for which its defaults have been seen not to read the clock. */
const timeless = new WeakMap<StandardSchema, Set<string>>();
const timelessMax = 32;

/**
 * Runs the schema on the same value again. Two runs in a row would nearly always hide a default that
 * reads the clock, so that is looked for when the schema first changes a set of columns.
 */
function changeBetweenRuns(
  schema: StandardSchema,
  value: Value | undefined,
  output: Value,
): Misfit | undefined {
  let known = timeless.get(schema);
  if (known === undefined) timeless.set(schema, (known = new Set()));
  const columns = changedColumns(value, output);
  const isNew = known.size < timelessMax && !known.has(columns);
  if (isNew) waitForClockTick();
  const changed =
    differenceOf(output, run(schema, value)) ??
    (isNew ? changeOverTime(schema, value, output) : undefined);
  if (changed !== undefined) return new Misfit(changed, defects.changes);
  if (isNew) known.add(columns);
  return undefined;
}

function changeOverTime(
  schema: StandardSchema,
  value: Value | undefined,
  output: Value,
): InputIssue | undefined {
  for (const [path, filled] of defaultsIn(value, output))
    if (isTimeOfLoading(schema, filled)) return { path, message: "" };
  for (const ms of [clockShiftMs, -clockShiftMs]) {
    const other = withClockShifted(ms, () => run(schema, value));
    // A rule such as "lies in the future" may reject the value at one of these times.
    if (!(other instanceof Misfit)) return differenceOf(output, other);
  }
  return undefined;
}

/** Yields the numbers, texts and booleans that an output has where its input has none, each with its path. */
function* defaultsIn(
  value: unknown,
  output: Value,
  path: readonly string[] = [],
): Generator<readonly [path: readonly string[], filled: Value]> {
  if (typeof output !== "object" || output === null) {
    if (value === undefined || value === null) yield [path, output];
  } else if (!ArrayBuffer.isView(output)) {
    for (const [name, item] of Object.entries(output as Columns))
      yield* defaultsIn((value as Columns | null | undefined)?.[name], item, [...path, name]);
  }
}

/** Describes where an output differs from its input, without the positions of items in arrays. */
function changedColumns(value: unknown, output: Value): string {
  if (value === output) return "";
  if (typeof value !== "object" || typeof output !== "object" || !value || !output) return "!";
  const given = value as Readonly<Record<string, unknown>>;
  if (ArrayBuffer.isView(output)) return "";
  if (Array.isArray(output))
    return [...new Set(output.map((item: Value, at) => changedColumns(given[at], item)))].join("");
  let text = "";
  for (const name of Object.keys(output)) {
    const inner = changedColumns(given[name], (output as Readonly<Record<string, Value>>)[name]!);
    if (inner !== "") text += `${name}(${inner})`;
  }
  return text;
}
