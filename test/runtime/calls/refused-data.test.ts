/** What state refuses to a handler is told to its caller, and nothing of what the state holds with it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { crdt, defineFunction, LatticeError } from "latticework";
import { startNode } from "latticework/node";

/** The name of a key that only the vault knows. */
const secret = "s3cret";

const vault = defineFunction({
  state: {
    visits: crdt.map(crdt.counter()),
    shares: crdt.register<Record<string, number>>({}),
    list: crdt.set<string>(),
    names: crdt.map<string>(),
    best: crdt.map(crdt.max()),
    note: crdt.text(),
  },
  handlers: {
    add(ctx, by: number) {
      ctx.state.visits.at(secret).add(by);
    },
    share(ctx, among: number) {
      ctx.state.shares.set({ [secret]: 0 / among });
    },
    list(ctx, text: string) {
      ctx.state.list.add(`${secret} ${text}`.slice(0, -1));
    },
    name(ctx, name: string) {
      ctx.state.names.set(secret + name, "x");
    },
    observe(ctx, value: number) {
      ctx.state.best.at(secret).observe(value);
    },
    insert(ctx, index: number) {
      ctx.state.note.insert(index, secret);
    },
    fill(ctx, size: number) {
      ctx.state.names.set(secret, "x".repeat(size));
    },
    visit(ctx, name: string): Promise<void> {
      return ctx.get(vault, secret + name).list("");
    },
    remind(ctx, inMs: unknown) {
      ctx.schedule("list", { inMs: inMs as number }, secret);
    },
    send(ctx, size: number) {
      ctx.send(vault, secret).list(secret.repeat(size));
    },
    wait: (ctx) => ctx.sleep(secret as unknown as number),
    /** Refused by the system elsewhere, and not to this handler. */
    rethrow() {
      throw new LatticeError("invalid_argument", secret);
    },
  },
});

test("a caller learns what was wrong, and no key or value of the state", async () => {
  await using node = await startNode({
    functions: { vault },
    listen: { port: 0 },
    logger: "silent",
  });
  const handle = node.get("vault", "a");
  const refused: [Promise<unknown>, string, RegExp][] = [
    [handle.add("1" as unknown as number), "invalid_argument", /a counter cannot add a string/],
    [handle.share(0), "invalid_argument", /NaN is not a value/],
    [handle.list("😀"), "invalid_argument", /half a character/],
    [handle.name("x".repeat(600)), "invalid_argument", /longer than 512 bytes/],
    [handle.observe("1" as unknown as number), "invalid_argument", /cannot observe a string/],
    [handle.insert(5), "invalid_argument", /is outside the text/],
    [handle.fill(2_000_000), "too_large", /spread it over more keys/],
    [handle.visit("\n"), "invalid_argument", /remove the control character/],
    [handle.remind(-1), "invalid_argument", /inMs must be milliseconds from 0 to ten years/],
    [handle.remind(secret), "invalid_argument", /inMs must be/],
    [handle.send(2 ** 18), "too_large", /its input is above 1048576 bytes/],
    [handle.wait(), "invalid_argument", /it takes milliseconds/],
    [handle.rethrow(), "handler_error", /the log of its node says why/],
  ];
  for (const [call, code, message] of refused) {
    const error: unknown = await call.then(
      () => undefined,
      (reason: unknown) => reason,
    );
    assert.ok(error instanceof LatticeError, String(message));
    assert.equal(error.code, code, error.message);
    assert.match(error.message, message);
    assert.doesNotMatch(inspect(error, { depth: 8 }), /s3cret/);
  }
});
