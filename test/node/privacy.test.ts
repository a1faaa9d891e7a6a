/** What a real node writes reaches neither a logger uncleaned, nor other accounts of its machine. */
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode, type Logger } from "../../src/entry/node.ts";

const headers = { Authorization: "Bearer sk_live_1" };
const user = defineFunction({
  state: { email: crdt.register("") },
  handlers: {
    set: (ctx, email: string) => ctx.state.email.set(email),
    pay: (ctx) => {
      ctx.log.info("calls https://ann:sk_live_2@bank.example", { password: "sk_live_3" });
      throw Object.assign(new Error("status code 500"), { config: { headers } });
    },
  },
});
const options = { functions: { user }, listen: { port: 0 }, partitions: 1 } as const;

test("an application's own logger gets no credentials", async () => {
  let logged = "";
  const write = (...parts: unknown[]): void => void (logged += inspect(parts, { depth: 10 }));
  const child = (fields: object): Logger => (write(fields), logger);
  const logger: Logger = {
    level: "info",
    debug: write,
    info: write,
    warn: write,
    error: write,
    child,
  };
  await using node = await startNode({ ...options, logger });
  await assert.rejects(node.get("user", "ann").pay());
  assert.match(logged, /bank\.example[^]*status code 500/);
  assert.doesNotMatch(logged, /sk_live/);
});

const modeOf = (name: string): number => statSync(name).mode & 0o777;

for (const isPrepared of [false, true]) {
  const which = isPrepared ? "were created beforehand" : "it creates";
  test(
    `other accounts cannot read what a node stores in folders that ${which}`,
    { skip: process.platform === "win32" },
    async (t) => {
      const mask = process.umask(0o022);
      const root = mkdtempSync(path.join(tmpdir(), "privacy-"));
      t.after(() => {
        process.umask(mask);
        rmSync(root, { recursive: true });
      });
      const [dataDir, bucket] = [path.join(root, "data"), path.join(root, "bucket")];
      for (const folder of isPrepared ? [dataDir, bucket] : []) {
        mkdirSync(folder);
        chmodSync(folder, 0o755);
      }
      const stores = { dataDir, bucket: { url: `file://${bucket}` } };
      const node = await startNode({ ...options, ...stores, logger: "silent" });
      await node.get("user", "ann").set("ann@example.org");
      await node.leave();
      for (const folder of [dataDir, bucket]) {
        assert.equal(modeOf(folder), isPrepared ? 0o755 : 0o700);
        const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
        assert.ok(names.length > 1);
        // The group keeps its access, so that a prepared folder can be shared.
        const wrong = names.filter((name) => (modeOf(path.join(folder, name)) & 0o047) !== 0o040);
        assert.deepEqual(wrong, []);
      }
    },
  );
}
