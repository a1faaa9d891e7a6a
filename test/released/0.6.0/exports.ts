/** The names and members that version 0.6.0 added to the record of 0.5.0. It passes when it compiles. */
import * as main from "latticework";

export type { DefineFunction, Fields, FunctionDefaults, IfUntyped, IndexResult, InputChecks, Mistake, NameChecks, NonValues, StrictDefineFunction, Untyped, ValueChecks } from "latticework";

/** A project's defaults, as a module of the project exports them. */
export const defaults: main.FunctionDefaults = { deadlineMs: 60_000 };
export const define = main.defineFunction.with({ strict: true });
export const definePatiently: main.StrictDefineFunction = define.with(defaults);
export const defineLeniently: main.DefineFunction = define.with({ strict: false });
