/**
 * Checks names against those reserved by handles and by JavaScript. Operations and state fields
 * become object members, so one with a reserved name would be shadowed, or be called by `await` or
 * `JSON.stringify`.
 */
import { LatticeError } from "../../model/error.ts";
import { clientLimits } from "../../model/client-limits.ts";
import { checkOperationName } from "../../model/names.ts";
import { quote } from "./known-names.ts";

/**
 * Names that operations cannot have: the built-in members of handles, and `then`, which `await`
 * would call.
 */
export const reservedNames = ["then", "with", "watch", "open", "delete"] as const;

/**
 * Matches characters forbidden in names: control characters, which break logs, and lone surrogates,
 * which UTF-8 cannot encode, so that different names could collide.
 */
const unprintable = /[\p{Cc}\p{Cs}]/u;
const languageNames: ReadonlySet<string> = new Set([
  ...Object.getOwnPropertyNames(Object.prototype),
  "prototype",
  "toJSON",
]);

/** Whether JavaScript implicitly reads a property of this name from objects. */
export function isLanguageName(name: string): boolean {
  return languageNames.has(name);
}

/** Validates the name of a handler or query. @throws LatticeError `invalid_argument` */
export function checkMemberName(what: string, name: string): void {
  if ((reservedNames as readonly string[]).includes(name)) {
    refuse(what, name, `every handle has it already (reserved: ${reservedNames.join(", ")})`);
  }
  if (languageNames.has(name)) refuse(what, name, "every object has a property of that name");
  checkOperationName(name);
}

/**
 * Validates the name of a state field, event, task or indexed value.
 * @throws LatticeError `invalid_argument`
 */
export function checkFieldName(name: string, what = "state field"): void {
  if (languageNames.has(name)) {
    refuse(what, name, "every object has a property of that name");
  }
  if (name.length >= 1 && name.length <= clientLimits.nameLengthMax && !unprintable.test(name))
    return;
  refuse(what, name, `it needs 1 … ${clientLimits.nameLengthMax} printable characters`);
}

function refuse(what: string, name: string, why: string): never {
  throw new LatticeError(
    "invalid_argument",
    `defineFunction: ${quote(name)} cannot be the name of a ${what}: ${why}`,
  );
}
