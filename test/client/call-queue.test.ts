/** For how long kept calls are repeated: on virtual time, over a stand-in for a browser's storage. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Identity } from "../../src/client/identity.ts";
import { CallQueue, refusedMsMax } from "../../src/client/offline/call-queue.ts";
import type { Database, KeptCall } from "../../src/client/offline/database.ts";
import type { HandleCall } from "../../src/definition/calling/handle.ts";
import { LatticeError, type ErrorCode } from "../../src/model/error.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";

function setGlobal(t: TestContext, name: string, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(globalThis, name);
  Object.defineProperty(globalThis, name, { value, configurable: true });
  t.after(() => {
    if (before === undefined) Reflect.deleteProperty(globalThis, name);
    else Object.defineProperty(globalThis, name, before);
  });
}

/** Two calls are kept, of which the first fails with this code whenever it is sent. */
function stage(t: TestContext, code: ErrorCode) {
  const request = (_name: string, _options: object, hold: (lock: object) => unknown) =>
    Promise.resolve(hold({}));
  setGlobal(t, "navigator", { locks: { request } });
  setGlobal(t, "IDBKeyRange", { bound: () => undefined });
  const calls = ["first", "second"].map((id, number): KeptCall => {
    return { id, number, call: { operation: id, options: {} } as HandleCall };
  });
  const put = (kept: KeptCall) => (calls[0] = kept);
  const database = {
    get: () => calls[0],
    delete: () => calls.shift(),
    transaction: () => ({ store: { put } }),
  } as unknown as Database;
  const time = new VirtualTime({ seed: 1 });
  const links = { isConnected: true, hurry: () => undefined };
  const call = ({ operation }: HandleCall) =>
    operation === "first" ? Promise.reject(new LatticeError(code, "no")) : Promise.resolve("ran");
  const identity = new Identity(false);
  const sender = { platform: time.node("page"), links, identity, boundToUser: () => call };
  const settled: unknown[] = [];
  const load = async (forMs: number): Promise<void> => {
    const queue = new CallQueue(database, sender, {
      name: "ann",
      onSettled: ({ value, error }) => settled.push(error?.code ?? value),
    });
    await time.sleep(forMs);
    await time.settled(queue.close());
  };
  return { links, settled, load };
}

test("a call that stays overloaded ends so and lets the next one run; reloads and time offline change nothing", async (t) => {
  const { links, settled, load } = stage(t, "overloaded");
  await load(0.6 * refusedMsMax);
  links.isConnected = false;
  await load(2 * refusedMsMax);
  links.isConnected = true;
  await load(0.2 * refusedMsMax);
  assert.deepEqual(settled, []);
  await load(0.4 * refusedMsMax);
  assert.deepEqual(settled, ["overloaded", "ran"]);
});

test("a kept call goes on waiting for a majority", async (t) => {
  const { settled, load } = stage(t, "unavailable");
  await load(2 * refusedMsMax);
  assert.deepEqual(settled, []);
});
