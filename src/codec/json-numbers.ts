/**
 * `JSON.parse` silently rounds every number to a double, so an id of 18 digits would become another
 * id. This file finds such numbers in the text.
 */
import { LatticeError } from "../model/error.ts";

/**
 * Matches numbers that a double may not hold exactly: those with a run of 16 digits (counting the
 * decimal point) or a three-digit exponent. All others are safe.
 */
const suspect = /[\d.]{16}|\d[eE][+-]?\d{3}/;
const numberParts = /^-?(\d+)(?:\.(\d+))?/;
/** Other languages print doubles with up to this many digits, and may differ in the last digit. */
const doubleDigitsMax = 17;
/** The maximum number of significant digits that `toExponential` can print. */
const printedDigitsMax = 101;
const shownLengthMax = 40;

/**
 * Checks that parsing would not change any number in the text. Accepts whatever `JSON.stringify`
 * writes, and doubles as other languages print them.
 * @param json valid JSON
 * @throws LatticeError `invalid_argument` for the first number that a double cannot hold
 */
export function checkJsonNumbers(json: string): void {
  if (!suspect.test(json)) return;
  // Quotes are tracked by hand: a pattern for a whole string overflows the stack on long texts.
  const tokens = /\\.|"|-?\d[\d.eE+-]*/g;
  let isInString = false;
  for (const [token] of json.matchAll(tokens)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && suspect.test(token) && !survives(token)) throw refusal(token);
  }
}

function survives(literal: string): boolean {
  const number = Number(literal);
  if (!Number.isFinite(number)) return false;
  const digits = digitsOf(literal);
  if (number === 0) return digits === "";
  if (digits === digitsOf(String(number))) return true;
  // Written out in full, a large number is an id or an amount: every digit counts.
  if (Math.abs(number) > Number.MAX_SAFE_INTEGER && !/e/i.test(literal)) return false;
  if (digits.length <= doubleDigitsMax) return true;
  if (digits.length > printedDigitsMax) return false;
  return digits === digitsOf(number.toExponential(digits.length - 1));
}

/** The significant digits of a number literal: "12" for 0.0120e5. */
function digitsOf(literal: string): string {
  const [, whole = "", fraction = ""] = numberParts.exec(literal) ?? [];
  const digits = (whole + fraction).replace(/^0+/, "");
  let end = digits.length;
  while (digits[end - 1] === "0") end -= 1;
  return digits.slice(0, end);
}

function refusal(literal: string): LatticeError {
  const shown = literal.length > shownLengthMax ? `${literal.slice(0, shownLengthMax)}…` : literal;
  const number = Number(literal);
  const problem =
    number === 0 || !Number.isFinite(number)
      ? "is outside the range of a number"
      : "has more digits than a number can hold";
  return new LatticeError(
    "invalid_argument",
    `${shown} ${problem} and would become ${number}: write it as a string, "${shown}"`,
  );
}
