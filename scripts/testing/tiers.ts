/** Which test files each of the three commands runs. A file that no list names is quick. */

export const tiers = ["quick", "system", "verify"] as const;
export type Tier = (typeof tiers)[number];

/** Set for the tests of `verify`, which then run more seeds, and the controls of proofs. */
export const thoroughVariable = "LATTICEWORK_TEST_THOROUGH";

/** The first row in which a path begins with one of the words decides. */
const rows: readonly (readonly [readonly Tier[], readonly string[]])[] = [
  [
    ["quick", "verify"],
    [
      // The one failover of real processes.
      "proof/failover/flights.",
      ...["simulation/seeds.", "storage/power-cuts.", "features/migration/versions."],
      ...["features/migration/once.", "features/bucket/day.", "features/search/random."],
      ...["state/", "membership/", "runtime/cluster/finish-upgrade.", "stores/random."],
    ],
  ],
  [["verify"], ["package/guide.", "package/next/"]],
  [["quick"], ["simulation/judges/", "simulation/regressions."]],
  [
    ["verify"],
    // `cli/state` tests the same commands with less data.
    ["cli/full-key.", "processes/large-lines.", "proof/interfaces/export-import."],
  ],
  [["verify"], ["processes/many-deploys.", "model-checking/run."]],
  [
    ["system", "verify"],
    // What only these proofs drive from outside: pages, commands, the package, foreign clients.
    ["proof/interfaces/"],
  ],
  [
    ["system", "verify"],
    ["processes/memory.", "processes/upgrade.", "processes/usage.", "connectors/brokers/cluster."],
  ],
  [
    ["system"],
    [
      ...["browser/", "cli/", "processes/", "deploy/", "package/", "released/", "examples/"],
      ...["tools/repository.", "gateway/console.", "simulation/mutants.", "connectors/brokers/"],
      "model-checking/",
    ],
  ],
  [["verify"], ["proof/", "simulation/", "bench/run.", "support/linearizability/"]],
  // These test the checks themselves, which `npm run check` applies to every change.
  [["verify"], ["tools/", "types/"]],
];

/** @param file its path from the root */
export function tiersOf(file: string): readonly Tier[] {
  const row = rows.find(([, words]) => words.some((word) => file.startsWith(`test/${word}`)));
  return row?.[0] ?? ["quick"];
}
