/** Words for keys that searches leave out, and for keys whose `migrate` fails. */
import type { LeftOutView, MatchView, MigrationFailureView, OmissionsView } from "./views.ts";
import { counted, printable } from "./wording.ts";

type Example = LeftOutView["examples"][number];

export function reasonText({ reason, name }: Omit<Example, "key">): string {
  return {
    migrate: "migrate fails",
    index: `index.${name} throws, or returns what cannot be indexed`,
    quarantine: "migrate or an index function is quarantined",
    import: "an import or a restore is unfinished",
    type: `${name} has another type than the search needs`,
  }[reason];
}

/** Says what a partial search has left out, or returns `undefined` if its result is whole. */
export function omissionsText({ leftOut, missing = [] }: OmissionsView): string | undefined {
  const parts = [
    ...(missing.length === 0 ? [] : [`no answer from ${counted(missing.length, "partition")}`]),
    ...(leftOut === undefined ? [] : [leftOutText(leftOut)]),
  ];
  return parts.length === 0 ? undefined : `incomplete result, with ${parts.join(" and ")}`;
}

function leftOutText({ count, examples }: LeftOutView): string {
  const keys = examples.map((each) => printable(`${each.key} (${reasonText(each)})`));
  const lead = count > keys.length ? ", such as" : ":";
  return `${counted(count, "key")} left out${lead} ${keys.join(", ")}`;
}

/** Warns that matches such as this one do not show all of their values. */
export function unindexedText({ key, unindexed = [] }: MatchView): string {
  const example = printable(`${unindexed.join(", ")} of ${key}`);
  return `values that the index does not hold whole are cut short or empty, such as ${example}`;
}

export function migrationFailureText({ version, message }: MigrationFailureView): string {
  const why = message === undefined ? "" : ` (${printable(message)})`;
  return `migrate to version ${version} fails for this key${why}: calls and watches of it fail`;
}
