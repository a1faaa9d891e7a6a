/** Implements `holderOf`, for functions and for clients. */
import { isRecord } from "../../definition/checks/options.ts";
import { DataError } from "../../model/data-error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { checkMayList } from "../../model/principal.ts";
import { promiseOfRead } from "../../runtime/context/turn-promise.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { InternalOperation } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { askingFor } from "./acquire.ts";
import { claimIdOf, claimKeyOf } from "./claims.ts";
import { request, type Asking } from "./requests.ts";

export function lookUpFor(turn: Turn, runtime: Runtime, id: string): Promise<string | undefined> {
  const origin = { turn, services: runtime, what: "ctx.holderOf" };
  const read = (): Promise<string | undefined> => {
    const asking = askingFor(turn, runtime);
    if (!turn.request.metadata.inSession) return lookUp(asking, id);
    const metadata = { ...asking.metadata, inSession: true };
    return lookUp({ ...asking, metadata, noteSeen: (seen) => turn.noteSeen(seen) }, id);
  };
  return promiseOfRead(origin, read, (error) => turn.letPass(error));
}

export function lookupOperation(runtime: Runtime): InternalOperation {
  const { platform, registry, values } = runtime;
  return {
    runsOn: "node",
    respond: async ({ functionName, input, timeoutMs, requester }) => {
      const { name, value, prefix } = checked(input);
      const { inSession = false, noteSeen } = requester ?? {};
      const deadlineAt = platform.clock.now() + timeoutMs;
      const asking = { runtime, deadlineAt, metadata: { inSession }, noteSeen };
      const key = await lookUp(asking, claimIdOf(registry.find(functionName).name, name, value));
      return key?.startsWith(prefix) === true ? key : null;
    },
    authorize: ({ functionName, input }, principal) => {
      const { prefix } = checked(values.decode(input));
      checkMayList(principal, functionName, prefix);
    },
  };
}

async function lookUp(asking: Asking, id: string): Promise<string | undefined> {
  const pointer = await request(asking, claimKeyOf(id), "(claim-read)", null);
  if (pointer === null) return undefined;
  const standing = await request(asking, pointer.candidate, "(claim-peek)", id);
  return standing === "held" ? splitEntityName(pointer.candidate).key : undefined;
}

function checked(input: unknown): { name: unknown; value: unknown; prefix: string } {
  const { name, value, prefix } = isRecord(input) ? input : ({} as Record<string, unknown>);
  if (typeof prefix === "string") return { name, value, prefix };
  throw new DataError("invalid_argument", "holderOf", "prefix must be a string");
}
