/**
 * Stores a migration that writes rows as soon as a query has needed it. Otherwise each query would
 * copy a whole map or list again, until a handler ran.
 */
import { noop } from "../../model/empty.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { TurnOperation } from "../../runtime/operations.ts";

export const migrateOperation = "(migrate)";

/** Creates a handler that does nothing. Like any other, it commits the migration before it. */
export function emptyHandler({ registry }: Runtime): TurnOperation {
  return {
    runsOn: "turn",
    resolve: ({ address }) => ({
      function: registry.find(address.functionName),
      // Under an internal name it also sees expired state, which `onExpire` may yet need.
      name: migrateOperation,
      isQuery: false,
      isInternal: false,
      isForClients: false,
      mayCreate: false,
      isUpkeep: true,
      run: noop,
      schema: undefined,
      quickRuns: 0,
    }),
  };
}

/** Returns a function that calls the empty handler of an entity, unless a call is under way. */
export function migrationStorer(runtime: Runtime): (entity: EntityName) => void {
  const underWay = new Set<EntityName>();
  return (entity) => {
    if (runtime.format.current < 10 || underWay.has(entity)) return;
    underWay.add(entity);
    // After a failure, the next query tries again.
    const end = (): boolean => underWay.delete(entity);
    runtime.caller.change(entity, migrateOperation, null, { isProtected: false }).then(end, end);
  };
}
