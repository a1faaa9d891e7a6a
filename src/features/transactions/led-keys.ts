/** Reads and commits the keys that this node leads, outside any turn. */
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { limits } from "../../model/limits.ts";
import { emptyReply } from "../../runtime/calls/newest-read.ts";
import { failureOf } from "../../runtime/calls/served-call.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { InternalOperation } from "../../runtime/operations.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import type { Confirmed } from "../../runtime/turns/ports.ts";
import { notLed } from "./failures.ts";

/** @throws LatticeError that is worth a retry, unless this node is the primary of the whole key */
export function openLed({ store }: Runtime, address: EntityAddress): OpenEntity {
  const open = store.open(address);
  if (open === undefined || open.degraded || open.entity.isReserved) throw notLed(address.name);
  return open;
}

export function isStillLed(
  runtime: Runtime,
  { partition }: EntityAddress,
  leadership: object,
): boolean {
  return runtime.partitions.replica(partition)?.leadership === leadership;
}

/** Does some work when no turn is running and no backup has paused them, possibly at once. */
export function betweenTurns({ turns }: Runtime, work: () => void): void {
  turns.runInShare("(commits)", work);
}

/** Runs `step` on a key between turns. It passes `waiter` to the store, which settles the promise. */
export function confirmedStep(
  runtime: Runtime,
  address: EntityAddress,
  step: (open: OpenEntity, waiter: Confirmed) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const waiter: Confirmed = {
      confirmed: (end) =>
        end.type === "ok" && !end.degraded ? resolve() : reject(notLed(address.name)),
    };
    betweenTurns(runtime, () => {
      try {
        step(openLed(runtime, address), waiter);
      } catch (error) {
        if (!(error instanceof LatticeError)) runtime.defects.note(error);
        reject(error instanceof LatticeError ? error : notLed(address.name));
      }
    });
  });
}

/** Defines an operation about one attempt that a key's primary answers outside the key's queue. */
export function keyOperation(
  { self, values }: Runtime,
  answer: (address: EntityAddress, attempt: string) => Promise<Value>,
): InternalOperation {
  return {
    runsOn: "key",
    serve: ({ id, input }, address, origin) => {
      void answer(address, values.decode(input) as string)
        .then(
          (result) => ({ ...emptyReply(id, self), value: values.encode(result) }),
          (error: unknown) => failureOf(id, error as LatticeError, self),
        )
        .then((message) => {
          origin.done(id);
          origin.answer(message);
        });
      return undefined;
    },
  };
}

/** Calls a `keyOperation`, which must be safe to repeat. `done` gets its answer, or `undefined` if it fails. */
export function askKey(
  { caller, values, addresses }: Runtime,
  name: EntityName,
  [operation, attempt]: readonly [operation: string, attempt: string],
  done: (answer: Value | undefined) => void,
): void {
  const { functionName, key } = addresses.ofName(name);
  const call = {
    functionName,
    key,
    operation,
    isQuery: true,
    input: values.encode(attempt),
    metadata: plainMetadata,
    timeoutMs: limits.deadlineMsDefault,
    numbers: { settled: 0 },
    isRetry: false,
    session: undefined,
  };
  caller.call(call, (end) => done(end.type === "ok" ? values.decode(end.value) : undefined));
}
