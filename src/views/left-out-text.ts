/** Words for keys that searches leave out, and for keys whose `migrate` fails. */
import type { LeftOutView, MatchView, MigrationFailureView } from "./views.ts";
import { counted, printable } from "./wording.ts";

type Example = LeftOutView["examples"][number];

export function reasonText({ reason, name = "a value" }: Omit<Example, "key">): string {
  return {
    migrate: "migrate fails",
    index: "an index function throws",
    quarantine: "migrate or an index function is quarantined",
    import: "an import or a restore is unfinished",
    value: `${name} is too long or cannot be indexed`,
    type: `${name} is not a number`,
  }[reason];
}

export function leftOutText({ count, examples }: LeftOutView): string {
  const keys = examples.map((each) => printable(`${each.key} (${reasonText(each)})`));
  const lead = count > keys.length ? ", such as" : ":";
  return `incomplete result, with ${counted(count, "key")} left out${lead} ${keys.join(", ")}`;
}

/** Warns that matches such as this one do not show all of their values. */
export function unindexedText({ key, unindexed = [] }: MatchView): string {
  const example = printable(`${unindexed.join(", ")} of ${key}`);
  return `values that the index cannot hold are cut short or empty, such as ${example}`;
}

/** The header that marks a state which is shown as stored, because `migrate` fails for it. */
export const migrationHeader = "lattice-migration";
export const unmigratedText = "its state is shown as stored, and calls to it fail";

export function migrationFailureText({ version, message }: MigrationFailureView): string {
  const why = message === undefined ? "" : ` (${printable(message)})`;
  return `migrate to version ${version} fails for this key${why}: ${unmigratedText}`;
}
