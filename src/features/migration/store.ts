/**
 * Stores a migration without waiting for a handler. Otherwise each query would copy a whole map or
 * list into rows again, and editors would open the document as it was before.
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

/**
 * Returns a function that calls the empty handler of an entity, unless a call is under way. Its
 * promise never rejects: after a failure, the next reader tries again.
 */
export function migrationStorer(runtime: Runtime): (entity: EntityName) => Promise<void> {
  const underWay = new Map<EntityName, Promise<void>>();
  return async (entity) => {
    if (!underWay.has(entity)) {
      const end = (): void => void underWay.delete(entity);
      const call = runtime.caller.change(entity, migrateOperation, null, { isProtected: false });
      underWay.set(entity, call.then(end, end));
    }
    await underWay.get(entity);
  };
}
