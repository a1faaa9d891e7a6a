/** Search: `keys`, `find` and `total` across the keys of a function. */
import { decodeValue } from "../../codec/value-bytes.ts";
import { denial, isGranted } from "../../model/principal.ts";
import { searchOperation } from "../../model/readings.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { answering } from "../../runtime/operations.ts";
import { watchFeature } from "../watch/feature.ts";
import { Indexes } from "./indexes.ts";
import { changesOperation, LiveSearches } from "./live-searches.ts";
import { queryOf } from "./query-of.ts";
import { scanOperation, Searches } from "./searches.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    indexGaps: Indexes["gaps"];
  }
}

export const searchFeature = (runtime: Runtime) => {
  const watches = runtime.use(watchFeature).server;
  const indexes = new Indexes(runtime);
  const searches = new Searches(runtime, indexes);
  const live = new LiveSearches(runtime, indexes, (name) => watches.changed(name));
  watches.addRunner(searchOperation, (selection) => live.run(selection));
  return {
    operations: {
      [searchOperation]: {
        runsOn: "node",
        respond: (request) => searches.search(request),
        authorize: ({ functionName, input }, principal) => {
          const { prefix } = queryOf(runtime.registry.find(functionName), decodeValue(input));
          if (isGranted(principal, "list", functionName, prefix)) return;
          throw denial(principal, "list", functionName, `${prefix}*`);
        },
      },
      ...answering(scanOperation, (request) => searches.scan(request)),
      ...answering(changesOperation, (request) => live.changes(request)),
    },
    onCommit: (partition, { name }, cause) => {
      if (cause === "commit") indexes.changed(partition, name);
    },
    onPartition: (partition) => indexes.reset(partition),
    onNode: ({ type }) => {
      if (type === "reloaded" || type === "clock-set") indexes.rebuild();
    },
    reports: { indexGaps: () => indexes.gaps() },
    stats: (names) =>
      names.map((name) => {
        const index = indexes.statsOf(name);
        return index ? { index } : {};
      }),
  } satisfies Hooks;
};
