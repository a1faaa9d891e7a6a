/**
 * Validates options against a table of rules, which give each option's accepted values and default.
 * Unknown options are refused, because ignoring a misspelt one would fail silently.
 */
import { LatticeError } from "../../model/error.ts";
import { shown, shownForNumber } from "../../model/shown.ts";
import { checkKnownNames } from "./known-names.ts";

export interface OptionRule {
  /** Describes the accepted values, completing an error message such as "zone must be …". */
  readonly wanted: string;
  /**
   * Whether a value is valid for the option. If this is a type guard, it also determines the
   * option's type.
   */
  readonly accepts: (value: unknown) => boolean;
  /** Formats an invalid value for the error message. @default the function `shown` */
  readonly got?: (value: unknown) => string;
  /**
   * The value used in place of `undefined` or `null`. An option without a default refuses `null`.
   */
  readonly default?: unknown;
}

/** Validation rules by option name. `undefined` marks an option that is validated elsewhere. */
export type OptionRules = Readonly<Record<string, OptionRule | undefined>>;

type Accepted<R> = R extends { readonly accepts: (value: unknown) => value is infer V }
  ? V | (R extends { readonly default: unknown } ? never : undefined)
  : unknown;

/**
 * The type of an options object after validation against the rules `T`, with defaults filled in.
 */
export type Checked<T extends OptionRules> = {
  readonly [N in keyof T as T[N] extends OptionRule ? N : never]: Accepted<T[N]>;
};

/**
 * Validates an options object, and returns its values with the defaults filled in.
 * @param where the function that takes the options, such as `startNode`
 * @param example sample arguments, shown if `options` is not an object
 * @throws LatticeError `invalid_argument` that names the option and its accepted values
 */
export function checkOptions<const T extends OptionRules>(
  where: string,
  options: unknown,
  rules: T,
  example: string,
): Checked<T> {
  if (!isRecord(options)) throw invalid(where, `takes an object: ${where}(${example})`);
  const names = Object.keys(rules);
  checkKnownNames(where, "option", Object.keys(options), names);
  const checked: Record<string, unknown> = {};
  for (const name of names) {
    const rule = rules[name];
    if (rule !== undefined) checked[name] = checkOption(where, name, options[name], rule);
  }
  return checked as Checked<T>;
}

/**
 * Validates one option against its rule, and returns its value or the default. Throws
 * `invalid_argument` if it is invalid.
 */
export function checkOption<const R extends OptionRule>(
  where: string,
  name: string,
  given: unknown,
  rule: R,
): Accepted<R> {
  const value = "default" in rule ? (given ?? rule.default) : given;
  if (value === undefined || rule.accepts(value)) return value as Accepted<R>;
  const got = (rule.got ?? shown)(value);
  throw invalid(where, `${name} must be ${rule.wanted}${got === "" ? "" : `, got ${got}`}`);
}

export function invalid(where: string, what: string): LatticeError {
  return new LatticeError("invalid_argument", `${where}: ${what}`);
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Formats an invalid option value as "". A validation rule uses this as its `got` formatter to keep
 * a secret or lengthy value out of the error message.
 */
export function hidden(): string {
  return "";
}

export const boolean = {
  wanted: "true or false",
  accepts: (value: unknown): value is boolean => typeof value === "boolean",
};

export function integer(min: number, max = Infinity) {
  return {
    wanted: `an integer from ${min}${max === Infinity ? "" : ` to ${max}`}`,
    accepts: (value: unknown): value is number =>
      Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max,
    got: shownForNumber,
  };
}

export function milliseconds(max: number) {
  return {
    wanted: `a number of milliseconds, 1 … ${max}`,
    accepts: (value: unknown): value is number =>
      typeof value === "number" && value >= 1 && value <= max,
    got: shownForNumber,
  };
}
