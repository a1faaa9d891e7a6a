/** Which test files each of the three commands runs. A file that no list names is quick. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../checks/source-files.ts";
import { costlyFiles } from "./costly-files.ts";

export const tiers = ["quick", "system", "verify"] as const;
export type Tier = (typeof tiers)[number];

/** Set for the tests of `verify`, which then run more seeds, and the controls of proofs. */
export const thoroughVariable = "LATTICEWORK_TEST_THOROUGH";

/** The first row in which a path begins with one of the words decides. */
const rows: readonly (readonly [readonly Tier[], readonly string[]])[] = [
  // The one failover of real processes.
  [["quick", "verify"], ["proof/failover/flights."]],
  // These install whole applications. `examples/templates` and `package/package` test their code.
  [["verify"], ["package/guide.", "package/next/", "package/tracker.", "package/old-peers."]],
  // This installs the site's tools. `docs/pages` checks the links of the same Markdown.
  [["verify"], ["package/site/"]],
  // These take minutes to repeat, on more processes, what the other tests of their folders show.
  [["verify"], ["deploy/pods.", "processes/bucket-bank.", "proof/interfaces/newcomer-cli."]],
  [
    ["quick"],
    ["simulation/judges/", "simulation/programs/", "simulation/regressions.", "simulation/seeds."],
  ],
  [
    ["verify"],
    // `cli/state` tests the same commands with less data.
    ["cli/full-key.", "processes/large-lines.", "proof/interfaces/export-import."],
  ],
  [["verify"], ["processes/many-deploys.", "processes/upgrade-older.", "model-checking/run."]],
  [["verify"], ["processes/beside-postgres.", "processes/upgrade-sends."]],
  [
    ["system", "verify"],
    // What only these proofs drive from outside: pages, commands, the package, foreign clients.
    ["proof/interfaces/"],
  ],
  [["system", "verify"], ["processes/upgrade."]],
  [
    ["system"],
    [
      ...["browser/", "cli/", "processes/", "deploy/", "package/", "released/", "examples/"],
      ...[
        "tools/repository.",
        "tools/lint.",
        "tools/progress.",
        "tools/tiers.",
        "tools/type-changes.",
        "gateway/console.",
        "simulation/mutants.",
        "connectors/brokers/",
        "better-auth/suites.",
      ],
      "model-checking/",
    ],
  ],
  [["verify"], ["proof/", "simulation/", "bench/run.", "support/linearizability/"]],
  // These test the checks themselves, which `npm run check` applies to every change.
  [["verify"], ["tools/", "types/"]],
];

/**
 * A file that imports `test/support/is-thorough.ts` also belongs to `verify`, so that what it leaves out
 * elsewhere runs there.
 * @param file its path from the root
 */
export function tiersOf(file: string): readonly Tier[] {
  const listed: readonly Tier[] = costlyFiles.includes(file) ? ["system"] : tiersByRow(file);
  const text = readFileSync(path.join(repositoryRoot, file), "utf8");
  return text.includes('/is-thorough.ts"') ? [...listed, "verify"] : listed;
}

/**
 * Whether a file is quick, or would be but for its cost. In whichever tier they run, such files share
 * processes, and do without the tracking of promises.
 */
export function isUnitTest(file: string): boolean {
  return tiersByRow(file).includes("quick");
}

function tiersByRow(file: string): readonly Tier[] {
  const row = rows.find(([, words]) => words.some((word) => file.startsWith(`test/${word}`)));
  return row?.[0] ?? ["quick"];
}
