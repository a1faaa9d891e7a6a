/** The S3 store, and whole nodes, on a real MinIO. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, test, type TestContext } from "node:test";
import { openStore } from "../../src/features/bucket/stores/open-store.ts";
import { elements } from "../../src/features/bucket/stores/s3-answer.ts";
import { nodeClock } from "../../src/platform/node/node-clock.ts";
import { nodeTimers } from "../../src/platform/node/node-timers.ts";
import { uniqueIds } from "../../src/platform/unique-ids.ts";
import { storeConformance } from "../../src/testing/conformance/object-store.ts";
import { conform } from "../support/conform.ts";
import { startMinio, type Minio } from "../support/minio.ts";
import { requires } from "../support/requires.ts";
import { Project } from "./project.ts";

const platform = { clock: nodeClock, timers: nodeTimers(nodeClock), ids: uniqueIds };
const functions = `
  import { crdt, defineFunction } from "latticework";
  export const tally = defineFunction({
    state: { count: crdt.counter() },
    handlers: { add: ({ state }) => (state.count.add(1), state.count.value) },
  });`;
const retention = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>
  <DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`;

describe("MinIO", requires("minio"), () => {
  let server: Minio;
  before(async () => {
    server = await startMinio();
  });
  after(() => server.stop());

  let caseCount = 0;
  const cases = storeConformance(() => {
    const { endpoint, region } = server;
    const address = { endpoint, region, credentials: () => server.credentials };
    const folder = `s3://shop/case-${caseCount++}`;
    return {
      open: (prefix) => openStore({ ...address, url: `${folder}/${prefix}` }, platform),
      wait: (promise) => promise,
      end: () => Promise.resolve(),
    };
  });
  // Older versions let If-Match create an object. A cluster writes a missing head again anyway.
  conform(
    "object store: MinIO",
    cases.filter(({ name }) => name !== "a swap does not bring back a deleted object"),
  );

  async function startTwice(t: TestContext, url: string, env: Record<string, string>) {
    const project = new Project(t, { "functions.mjs": functions });
    const inherited = Object.keys(process.env).filter((name) => name.startsWith("AWS_"));
    const cleared = Object.fromEntries(inherited.map((name) => [name, ""]));
    project.env = { ...cleared, AWS_ENDPOINT_URL: server.endpoint, ...env };
    for (const count of [1, 2]) {
      const node = await project.start("--bucket", url);
      const get = await project.connect([node]);
      assert.equal(await get("tally", "a")["add"]!(), count);
      await get.close();
      node.process.signal("SIGTERM");
      assert.equal((await node.process.ended).how, 0);
    }
  }

  test("a node starts again with its state, from a locked and encrypted bucket", async (t) => {
    const headers = { "x-amz-bucket-object-lock-enabled": "true" };
    await server.request("locked", { method: "PUT", headers });
    await server.request("locked?object-lock", { method: "PUT", body: retention });
    await startTwice(t, "s3://locked/prod", {
      AWS_ACCESS_KEY_ID: server.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: server.credentials.secretAccessKey,
      AWS_SSE_KMS_KEY_ID: "test-key",
    });
    const head = await server.request("locked/prod/head.json", { method: "HEAD" });
    assert.equal(head.headers.get("x-amz-object-lock-mode"), "COMPLIANCE");
    assert.equal(head.headers.get("x-amz-server-side-encryption"), "aws:kms");
  });

  test("a node starts again with its state, under a role's temporary key", async (t) => {
    const issued = await server.request("", {
      method: "POST",
      headers: { "content-type": "application/x-www-form-urlencoded" },
      body: "Action=AssumeRole&Version=2011-06-15",
      aws: { service: "sts" },
    });
    const xml = await issued.text();
    const fields = ["AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration"].map(
      (name) => [name.replace("Session", ""), elements(xml, name)[0]] as const,
    );
    const agent = createServer((_, response) =>
      response.end(JSON.stringify(Object.fromEntries(fields))),
    );
    await once(agent.listen(0, "127.0.0.1"), "listening");
    t.after(() => agent.close().closeAllConnections());
    await startTwice(t, "s3://shop/prod", {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `http://127.0.0.1:${(agent.address() as AddressInfo).port}`,
    });
  });
});
