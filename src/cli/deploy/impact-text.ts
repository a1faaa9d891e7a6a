/** Words the impact of other code on the stored data. */
import type { Finding, Impact, KeyExample } from "../../model/deploy-impact.ts";
import { counted, durationText, printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import type { Invocation } from "../verb.ts";

/** Returns a paragraph for each finding about a function: a sentence, then its examples. */
export function impactTexts(impact: Impact, invocation: Invocation): readonly string[] {
  const { function: name, findings, danger, keyCount, isComplete } = impact;
  const paragraphs = findings.map((finding) => [
    sentenceOf(finding, impact, invocation) +
      (finding.isKnown ? " (as under the running code)" : ""),
    ...finding.examples.flatMap((example) => linesOf(name, example)),
  ]);
  if (danger !== undefined) paragraphs.push([`${name}: ${danger}`]);
  else if (keyCount === 0 && !isComplete) paragraphs.push([`${name}: no key could be examined`]);
  return paragraphs.map((lines) => lines.map(printable).join("\n    "));
}

function sentenceOf(finding: Finding, impact: Impact, invocation: Invocation): string {
  const { type, detail, keyCount } = finding;
  const name = impact.function;
  const examined = counted(impact.keyCount, impact.isComplete ? "key" : "sampled key");
  const keys = `${keyCount.toLocaleString("en-US")} of ${examined}`;
  const some = keyCount === 0 ? `${keys}, but perhaps others,` : keys;
  switch (type) {
    case "hidden-function": {
      const all = `${impact.isComplete ? "" : "at least "}${counted(keyCount, "key")}`;
      return `${name} is removed, which hides ${keyCount === 0 ? "any keys it has" : all} until you define it again`;
    }
    case "hidden-field":
      return `${name}.state.${detail} is removed, which hides data in ${some} until you define it again`;
    case "outdated": {
      const command = pasteable(["migrate", name, ...givenNode(invocation)]);
      const first = invocation.options["force"] === true ? "Roll back, and first" : "First";
      return `${name}: this code removes a field or migrate while ${some} still await the migration to version ${detail}. ${first} run ${command}. To return to earlier code, use rollback`;
    }
    case "unmigrated":
      return `${name}: this code replaces fields for version ${detail}, but has no migrate to convert ${keys}. First deploy the code that has it, and finish the migration`;
    case "lowered":
      return `${name}: version falls to ${detail}, below that of ${keys}. Newer code will migrate each key again that this code writes. Unless this is older code, keep version as it was`;
    case "skipped":
      return `${name}: migrate differs from the running code, but will not run for ${keys}, already at version ${detail}. If it should, raise version`;
    case "expiring":
      return `${name} gets a ttlMs, so ${keys} will expire ${durationText(Number(detail))} after this code begins to run, unless they are written again. To keep keys, call ctx.expireIn on them`;
    case "migrated":
      return `${name}: migrate takes ${keys} ${detail}`;
    case "repeated":
      return `${name}.state.${detail} would change again in ${keys} if migrate ran again, as it does when older code writes a key during a deploy or after a rollback. Calls to such a key then fail. Fill a new field from the old one instead`;
    case "migrate-failed":
      return `${name}: migrate fails for ${keys}, and so do their calls: ${detail}`;
    case "index-failed":
      return `${name}: index fails for ${keys}, and so do the searches that they could match: ${detail}`;
    case "other-kind":
      return `${name}.${detail} in ${keys}, which cannot use it. Give the new field another name`;
    case "dropped":
      return `${name}.state.${detail}: the schema lacks this column, which ${keys} have stored. Add it to the schema, or drop it in migrate`;
    case "replaced":
      return `${name}.state.${detail}: the schema reads stored values as others in ${keys}, and a write makes that permanent. Let it accept them, or convert them in migrate`;
    case "unwritten":
      return `${name}.state.${detail} in ${keys}, which have never written it`;
    case "misfit":
      return `${name}.state.${detail}: the schema rejects stored values in ${keys}, and reading them fails`;
    case "mistyped":
      return `${name}.state.${detail}, in ${keys}. Unless the code expects that, add a field with a new name instead, and fill it in migrate`;
  }
}

function linesOf(name: string, { key, error, before, after }: KeyExample): readonly string[] {
  const title = `${name}/${key}`;
  if (before === undefined) return [error === undefined ? title : `${title}: ${error}`];
  return [title, `  before ${JSON.stringify(before)}`, `  after  ${JSON.stringify(after)}`];
}
