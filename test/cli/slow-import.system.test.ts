/** An import whose node takes long over a batch. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { Operator } from "../../src/cli/operate/operator.ts";
import { LineWriter } from "../../src/cli/state/write-lines.ts";

const written = JSON.stringify({ written: 1, same: 0, later: [], failed: [] });

/** Imports one line into a node that holds back its first answer, and returns how often it was sent. */
async function sendCountOf(
  t: TestContext,
  onStatus: (status: ServerResponse, first: ServerResponse | undefined) => void,
): Promise<number> {
  const imports: ServerResponse[] = [];
  const server = createServer(({ url }, response) => {
    if (url === "/admin/status") onStatus(response, imports[0]);
    else if (imports.push(response) > 1) response.end(written);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const operator = new Operator(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const cluster = {
    next: () => operator,
    look: () => Promise.resolve(),
    whenSaved: () => undefined,
  } as never;
  const writer = new LineWriter({ cluster, page: "import", refused: () => assert.fail() });
  await writer.write([{ number: 1, text: "{}" }]);
  await writer.end();
  assert.equal(writer.written, 1);
  return imports.length;
}

test("a batch is not sent again while its node answers other requests", async (t) => {
  const sendCount = await sendCountOf(t, (status, first) => {
    status.end("{}");
    if (first?.writableEnded === false) first.end(written);
  });
  assert.equal(sendCount, 1);
});

test("a batch is sent again once its node has stopped answering", async (t) => {
  assert.equal(await sendCountOf(t, (status) => status.destroy()), 2);
});
