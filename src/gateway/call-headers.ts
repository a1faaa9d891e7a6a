/**
 * Reads call options from headers: `Lattice-Timeout-Ms: 500` means `timeoutMs: 500`. Standard
 * headers such as `Idempotency-Key` have no prefix.
 */
import { callRules, type CallOptions } from "../definition/calling/call-options.ts";
import { didYouMean } from "../definition/checks/known-names.ts";
import { LatticeError } from "../model/error.ts";
import type { HttpHeaders } from "../transport/http.ts";

type OptionName = keyof typeof callRules;

const ownPrefix = "lattice-";
/** The call options that have no header, because they affect only the caller's own process. */
const withoutHeader: readonly OptionName[] = ["signal", "ordered", "reply", "awaitWatches"];
const usual: readonly OptionName[] = ["idempotencyKey", "traceparent"];

const optionOf: ReadonlyMap<string, OptionName> = new Map(
  (Object.keys(callRules) as OptionName[])
    .filter((option) => !withoutHeader.includes(option))
    .map((option) => {
      const name = option.replace(/[A-Z]/g, "-$&").toLowerCase();
      return [usual.includes(option) ? name : ownPrefix + name, option];
    }),
);
const ownNames = [...optionOf.keys()].filter((name) => name.startsWith(ownPrefix));

/**
 * Returns the call options in the headers, not yet validated, or `undefined` if there are none.
 * @throws LatticeError `invalid_argument` for an unknown `Lattice-` header
 */
export function callOptionsOf(headers: HttpHeaders): CallOptions | undefined {
  let options: Record<string, unknown> | undefined;
  for (const name in headers) {
    const option = optionOf.get(name);
    if (option === undefined) {
      if (name.startsWith(ownPrefix)) throw unknownHeader(name);
      continue;
    }
    const text = unquoted(String(headers[name]));
    options ??= {};
    options[option] = callRules[option].accepts(text) ? text : numberOr(text);
  }
  return options;
}

/**
 * Converts a string of digits to a number. Other text is returned unchanged, for option validation
 * to reject.
 */
export function numberOr(text: string): string | number {
  return /^\d+$/.test(text) ? Number(text) : text;
}

/** Removes the quotes from a header value that was sent as a structured-field string (RFC 9651). */
function unquoted(text: string): string {
  return /^"[^"\\]*"$/.test(text) ? text.slice(1, -1) : text;
}

function unknownHeader(name: string): LatticeError {
  const known = ownNames.join(", ");
  const message = `there is no header ${name}${didYouMean(name, ownNames)}; there is ${known}`;
  return new LatticeError("invalid_argument", message);
}
