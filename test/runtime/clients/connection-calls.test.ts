import assert from "node:assert/strict";
import { test } from "node:test";
import { LatticeError } from "../../../src/model/error.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { failureOf, type Origin } from "../../../src/runtime/calls/served-call.ts";
import {
  ConnectionCalls,
  type ConnectionServices,
} from "../../../src/runtime/clients/connection-calls.ts";
import type { CallMessage } from "../../../src/wire/messages.ts";
import { callMessage } from "../../support/call-message.ts";

test("a call that is answered while it is being begun frees its id", () => {
  const serve = ({ id }: CallMessage, origin: Origin) => {
    origin.done(id);
    origin.answer(failureOf(id, new LatticeError("unavailable", "no majority"), "a"));
    return { cancel: () => undefined };
  };
  const platform = new VirtualTime({ seed: 1 }).node("a");
  const services = { self: "a", platform, calls: { serve }, turns: { backlogCount: 0 } };
  const codes: unknown[] = [];
  const calls = new ConnectionCalls({
    node: "b",
    services: services as unknown as ConnectionServices,
    send: (answer) => void codes.push(answer.type === "failure" && answer.code),
    hasRoom: () => true,
  });
  calls.serve(callMessage({ id: 7 }));
  calls.serve(callMessage({ id: 7 }));
  assert.deepEqual([codes, calls.count], [["unavailable", "unavailable"], 0]);
});
