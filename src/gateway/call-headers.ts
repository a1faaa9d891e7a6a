/**
 * The options of a call as headers: `Lattice-Timeout-Ms: 500` is `timeoutMs: 500`. Those that every
 * HTTP service has keep their usual names.
 */
import { callRules, type CallOptions } from "../definition/calling/call-options.ts";
import { didYouMean } from "../definition/checks/known-names.ts";
import { LatticeError } from "../model/error.ts";
import type { HttpHeaders } from "../transport/http.ts";

type OptionName = keyof CallOptions;

const ownPrefix = "lattice-";
/** They concern only the caller's own process. */
const withoutHeader: readonly OptionName[] = ["signal", "ordered", "reply"];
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
 * Unchecked, as for `.with(…)`; `undefined` if there are none.
 * @throws LatticeError `invalid_argument` for an unknown header that begins like ours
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

/** A whole number if the text is one; anything else is left for the option's rule to refuse. */
export function numberOr(text: string): string | number {
  return /^\d+$/.test(text) ? Number(text) : text;
}

/** Some send a text as a string of structured fields (RFC 9651), which is quoted. */
function unquoted(text: string): string {
  return /^"[^"\\]*"$/.test(text) ? text.slice(1, -1) : text;
}

function unknownHeader(name: string): LatticeError {
  const known = ownNames.join(", ");
  const message = `there is no header ${name}${didYouMean(name, ownNames)}; there is ${known}`;
  return new LatticeError("invalid_argument", message);
}
