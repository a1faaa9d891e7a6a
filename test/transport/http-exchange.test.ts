import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { test } from "node:test";
import { answerExchange } from "../../src/transport/node/http-exchange.ts";

test("reading the body of a peer that has left fails, and does not wait forever", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  socket.write("POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}");
  const [request, response] = (await once(server, "request")) as [IncomingMessage, ServerResponse];
  socket.destroy();
  await new Promise((resolve) => request.on("close", resolve));
  const body = new Promise((resolve) => {
    void answerExchange(
      (http) => {
        resolve(http.readBody(100));
        return Promise.resolve({ status: 204, headers: {}, body: "" });
      },
      request,
      response,
    );
  });
  await assert.rejects(body, { code: "cancelled" });
});
