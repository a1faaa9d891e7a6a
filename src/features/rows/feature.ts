/** Reads the rows of any table for the HTTP API, the console and the command line, and encrypts the cursors of tables. */
import { rowsOperation } from "../../model/readings.ts";
import { checkStateReader } from "../../runtime/clients/state-access.ts";
import type { TurnContext } from "../../runtime/context/turn-context.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { searchFeature } from "../search/feature.ts";
import { readRows, tableNamesOf } from "./read-rows.ts";
import { TurnCursors } from "./turn-cursors.ts";

function hasTables(registered: RegisteredFunction): boolean {
  return tableNamesOf(registered).length > 0;
}

export function rowsFeature(runtime: Runtime): Hooks {
  const { registry } = runtime;
  const { keyRing } = runtime.use(searchFeature);
  return {
    ifUsed: {
      by: hasTables,
      beforeHandler: (turn, _entity, host = turn) =>
        turn.draft!.encryptCursors(new TurnCursors(runtime, keyRing, host)),
    },
    onNode: ({ type }) => {
      if (type === "started" && registry.names.some((name) => hasTables(registry.find(name))))
        keyRing.fetch();
    },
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
