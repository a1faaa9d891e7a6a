/** Reports the keys that indexes lack, that are only partly written, or whose `migrate` has failed. */
import type { FailedKeys } from "../../features/migration/failed-migrations.ts";
import { examplesMax, mergeGaps, type IndexGap } from "../../features/search/query/left-out.ts";
import { entityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { reasonText } from "../../views/left-out-text.ts";
import { sum } from "../../views/sum.ts";
import type { Finding } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { survey } from "./survey.ts";
import { unfinishedFindings } from "./unfinished-keys.ts";

const advices = {
  index: "deploy an index that handles these keys, or change them; the nodes' logs have the error",
  quarantine: "deploy a fix, or release the quarantine",
  import: "wait for it, or repeat it if it was interrupted",
  type: "let the index return one type",
};

export async function failingKeysOf(node: LatticeNode, principal: Principal): Promise<Finding[]> {
  const visibility = new Visibility(principal, node.registry);
  const [gaps, migrations, placeholders] = await Promise.all([
    survey(node, "indexGaps"),
    survey(node, "failedMigrations"),
    survey(node, "placeholders"),
  ]);
  const failed = [...migrations.values()].flat();
  return [
    ...unfinishedFindings(placeholders, visibility),
    ...mergeGaps([...gaps.values()].flat()).map((gap) => gapFinding(gap, visibility)),
    ...[...new Set(failed.map(({ functionName }) => functionName))].map((name) =>
      migrationFinding(
        failed.filter(({ functionName }) => functionName === name),
        visibility,
      ),
    ),
  ];
}

/** @param reports what the nodes report of one function */
function migrationFinding(reports: readonly FailedKeys[], visibility: Visibility): Finding {
  const { functionName, message } = reports[0]!;
  const count = sum(reports, (each) => each.count);
  const names = reports
    .flatMap(({ examples }) => examples)
    .filter((name) => visibility.seesName(name))
    .slice(0, examplesMax);
  const why = visibility.mayOperate ? ` (${printable(message)})` : "";
  return {
    isGood: false,
    what: `migrate fails for at least ${counted(count, "key")} of ${functionName}${why}${listed(names, count)}`,
    ...migrationAdvice(functionName),
  };
}

function migrationAdvice(functionName: string) {
  return {
    advice: "deploy a fix, roll back, or delete the keys; to list them with their errors",
    command: ["migrate", functionName, "--dry-run"],
  };
}

function gapFinding({ functionName, count, examples }: IndexGap, visibility: Visibility): Finding {
  const cause = examples[0]!;
  const names = examples
    .map(({ key }) => entityName(functionName, key))
    .filter((name) => visibility.seesName(name));
  const searches = `searches of ${functionName}${cause.name === undefined ? "" : ` by ${cause.name}`}`;
  // An import may still be running.
  const isWarning = cause.reason === "import";
  return {
    isGood: isWarning,
    ...(isWarning && { isWarning }),
    what: `${searches} fail on ${counted(count, "key")}, because ${reasonText(cause)}${listed(names, count)}`,
    ...(cause.reason === "migrate"
      ? migrationAdvice(functionName)
      : { advice: advices[cause.reason] }),
  };
}

function listed(names: readonly string[], count: number): string {
  if (names.length === 0) return "";
  return `: ${printable(names.join(", "))}${count > names.length ? ", …" : ""}`;
}
