/** What a node makes of principals in which a value is missing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { tokenAuth } from "../../../src/gateway/auth/token-auth.ts";
import type { Principal } from "../../../src/model/principal.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Access } from "../../../src/runtime/clients/access.ts";

function stage(principal: unknown) {
  const logged: string[] = [];
  const log = (message: string, { error }: { readonly error?: unknown } = {}): void =>
    void logged.push(error instanceof Error ? error.message : message);
  const { clock, ids, timers } = new VirtualTime({ seed: 1 }).node("a");
  const logger = { ...silentLogger, warn: log, error: log };
  const auth = () => principal as Principal;
  const access = new Access(auth, { clock, ids, timers, logger }, () => auth);
  return { logged, admit: () => access.admit({ token: "t", headers: {}, remoteAddress: "" }) };
}

for (const name of ["keys", "functions"]) {
  test(`a grant whose ${name} is undefined refuses the login, and the log names the cure`, async () => {
    const grants = [{ may: "watch" }, { may: "call", [name]: undefined }] as const;
    const message = new RegExp(`${name} is undefined: write ${name}: \\[\\] .* or leave it out`);
    const { admit, logged } = stage({ id: "ann", grants });
    await assert.rejects(admit(), { code: "unauthenticated" });
    assert.match(logged.join(), message);
    assert.throws(() => tokenAuth([{ id: "ann", sha256: "0".repeat(64), grants }]), { message });
  });
}

test("undefined in a list refuses the login", async () => {
  for (const grant of [
    undefined,
    { may: [undefined] },
    { may: "call", keys: ["a", undefined] },
    { may: "call", keys: { exact: [undefined] } },
    { may: "call", functions: [undefined] },
  ])
    await assert.rejects(stage({ id: "ann", grants: [grant] }).admit(), {
      code: "unauthenticated",
    });
});

test("a principal without grants is refused, and its client is told the way out", async () => {
  const message = /grants: \[\{ may: \["call", "query", "watch"\] \}\]/;
  for (const principal of [{ id: "ann" }, { id: "ann", grants: undefined }]) {
    await assert.rejects(stage(principal).admit(), { code: "unauthenticated", message });
    const known = { ...principal, sha256: "0".repeat(64) };
    assert.throws(() => tokenAuth([known as never]), { code: "invalid_argument", message });
  }
});

test("a webhook's id is refused, and so is a grant whose limit is misspelled", async () => {
  for (const [principal, message] of [
    [{ id: "webhook:stripe", grants: [] }, /those of webhooks/],
    [{ id: "ann", grants: [{ may: "call", key: "ann" }] }, /has key, which would limit nothing/],
  ] as const) {
    const { admit, logged } = stage(principal);
    await assert.rejects(admit(), { code: "unauthenticated" });
    assert.match(logged.join(), message);
  }
});
