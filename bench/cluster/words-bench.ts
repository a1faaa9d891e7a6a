/** Compares searches by words among many keys with the same searches among a tenth of them. */
import type { ClusterBench, Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";
import { keyCounts, operationName, typedTexts } from "./word-searches.ts";

const pairs = Object.keys(typedTexts).map((search) => ({
  says: `processor time of ${search}, beside a tenth of the keys`,
  small: closed(16, { operation: operationName(search, keyCounts.small) }),
  large: closed(16, { operation: operationName(search, keyCounts.large) }),
}));

export const wordsBench: ClusterBench = {
  name: "words",
  title: "A sorted page of ten titles, found by their words, 1 node",
  subjects: ["words"],
  references: [],
  loads: pairs.flatMap(({ small, large }) => [small, large]),
  targets: pairs.map(({ says, small, large }): Target => ({
    name: "words",
    says,
    measured: "serverUsPerCall",
    of: ["words", large],
    to: ["words", small],
    atMost: 2,
  })),
};
