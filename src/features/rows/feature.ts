/** Reads the rows of any table, for the HTTP API, the console and the command line. */
import { rowsOperation } from "../../model/readings.ts";
import { checkStateReader } from "../../runtime/clients/state-access.ts";
import type { TurnContext } from "../../runtime/context/turn-context.ts";
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { readRows } from "./read-rows.ts";
import { tableWarnings } from "./table-warnings.ts";

export function rowsFeature(runtime: Runtime, options: FeatureOptions): Hooks {
  const { registry } = runtime;
  return {
    ...tableWarnings(runtime, options),
    operations: {
      [rowsOperation]: {
        runsOn: "turn",
        // It counts as a query of the function, so expiry, migration and `whenSplit` apply.
        resolve: ({ address }) => ({
          function: registry.find(address.functionName),
          name: "<rows>",
          isQuery: true,
          isInternal: false,
          isForClients: false,
          mayCreate: false,
          run: (context, input) => readRows(context as TurnContext, input),
          schema: undefined,
          quickRuns: 0,
        }),
        authorize: (call, principal) => checkStateReader(registry, call, principal),
      },
    },
  };
}
