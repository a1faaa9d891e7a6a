/**
 * Stores the secrets that encrypt cursors in one key of a function that has no definition, so no
 * client can call, watch or list it. Disks, backups and buckets keep it like any state.
 */
import { crdt } from "../../../definition/kinds.ts";
import { entityName } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../../runtime/operations.ts";
import type { Draft } from "../../../state/draft.ts";

export const cursorFunction = "latticework.cursor";
export const secretsName = entityName(cursorFunction, "secrets");

const exchangeOperation = "(cursor-exchange)";
/** The secrets form a set, so that a merge of two copies keeps the cursors of both valid. */
const shape = { secrets: crdt.set<string>() };

/** The secrets that a node has, and the one to store if there is none at all. */
type Offer = readonly [known: readonly string[], proposal: string | null];

/** Stores what is offered, and returns all stored secrets. It needs a majority, and may be repeated. */
export function exchange(
  { caller }: Runtime,
  offer: Offer,
  timeoutMs: number,
): Promise<readonly string[]> {
  const how = { isProtected: false, timeoutMs };
  return caller.change(secretsName, exchangeOperation, offer, how) as Promise<readonly string[]>;
}

export function storeOperations(runtime: Runtime): Record<string, TurnOperation> {
  const { registry, values, partitions } = runtime;
  const { resolve } = draftOperation(registry, (draft, turn) => {
    const { input } = turn.request;
    const [known, proposal] = values.decode(input) as unknown as Offer;
    const { secrets } = (draft as unknown as Draft<typeof shape>).live;
    for (const secret of known) if (!secrets.has(secret)) secrets.add(secret);
    if (secrets.size === 0 && proposal !== null) secrets.add(proposal);
    return [...secrets.values()];
  });
  return {
    [exchangeOperation]: {
      runsOn: "turn",
      resolve: (request) => {
        const operation = resolve(request);
        // A search waits neither for full disks nor for a bucket: a lost secret only ends the open cursors.
        const replica = partitions.replica(request.address.partition);
        const acks = replica?.hasDisks === true && !replica.disksFail ? "kept" : "majority";
        const settings = { ...operation.function.settings, acks } as const;
        return { ...operation, function: { ...operation.function, shape, settings } };
      },
    },
  };
}
