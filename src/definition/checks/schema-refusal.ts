/** Turns what a schema library has found into an error that can cross the network. */
import { LatticeError, type InputIssue } from "../../model/error.ts";
import type { SchemaIssue } from "./standard-schema.ts";

/** The issues of one refusal take at most this many characters as JSON. The rest are only counted. */
const issuesLengthMax = 32_768;
/** Messages and paths may quote the input, so each text is cut to this many characters. */
const textLengthMax = 1_024;

/**
 * Builds an error whose message names the first issue, and whose data lists them.
 * @param name of the value in the message
 */
export function schemaRefusal(found: readonly SchemaIssue[], name: string): LatticeError {
  const issues: InputIssue[] = [];
  let length = 0;
  for (const each of found) {
    const issue = plainIssue(each);
    length += JSON.stringify(issue).length;
    if (length > issuesLengthMax) break;
    issues.push(issue);
  }
  const [first] = issues;
  const what = first
    ? `${[name, ...first.path].join(".")}: ${first.message}`
    : "refused by its schema";
  const more = found.length > 1 ? ` (and ${found.length - 1} more)` : "";
  const data = { issues, issueCount: found.length };
  return new LatticeError("invalid_argument", what + more, { data });
}

/** Keeps only the path and the message, because libraries add the input and their own objects. */
export function plainIssue({ path, message }: SchemaIssue): InputIssue {
  const keys = Array.from(path ?? [], (part) => (typeof part === "object" ? part.key : part));
  return {
    path: keys.map((key) => (Number.isSafeInteger(key) ? Number(key) : plainText(key))),
    message: plainText(message),
  };
}

function plainText(text: PropertyKey): string {
  return String(text)
    .slice(0, textLengthMax)
    .replace(/\p{Surrogate}/gu, "\uFFFD");
}
