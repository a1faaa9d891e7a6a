/** Which failures of `fetch` let the client send a stateless handler again. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { constants, createSecureServer, type ServerHttp2Stream } from "node:http2";
import { createServer, type AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import tls from "node:tls";
import { exchange } from "../../../src/client/http/exchange.ts";
import { httpClient } from "../../../src/entry/http.ts";
import { defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { noop } from "../../../src/model/empty.ts";
import { httpCallType } from "../../../src/wire/http-call.ts";
import { makeCertificates } from "../../support/make-certificate.ts";
import { requires } from "../../support/requires.ts";

async function endOf(node: string, fetch?: () => Promise<Response>): Promise<string> {
  const sender = { fetch, headers: {}, addresses: new Map([[node, node]]) };
  const sending = { body: Uint8Array.of(1), signal: new AbortController().signal, heard: noop };
  return (await exchange(sender, node, sending)).type;
}

const goAway = { code: "UND_ERR_INFO", message: 'HTTP/2: "GOAWAY" frame received with code 0' };
const timedOut = { code: "ETIMEDOUT", syscall: "connect" };
const causes = {
  not_sent: [
    { code: "EHOSTUNREACH", syscall: "connect" },
    { code: "ETIMEDOUT", errors: [timedOut, { code: "ENETUNREACH", syscall: "connect" }] },
    { code: "EBUSY", syscall: "getaddrinfo" },
    { code: "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" },
    { code: "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION" },
    goAway,
  ],
  link_lost: [
    { code: "ETIMEDOUT", syscall: "read" },
    { code: "EHOSTUNREACH", syscall: "write" },
    { code: "ECONNRESET", message: "read ECONNRESET" },
    { errors: [timedOut, { code: "ECONNRESET" }] },
    { errors: [] },
    { code: "ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC" },
    { ...goAway, code: "UND_ERR_SOCKET" },
    { code: "UND_ERR_INFO", message: "HTTP/2: stream half-closed (remote)" },
    undefined,
  ],
};

test("a request counts as not sent only if its failure proves that", async () => {
  for (const [type, all] of Object.entries(causes)) {
    for (const cause of all) {
      const fail = () => Promise.reject(new TypeError("fetch failed", { cause }));
      assert.equal(await endOf("http://node", fail), type, JSON.stringify(cause));
    }
  }
});

test("a request whose answer has begun was sent, whatever breaks it off", async () => {
  const body = new ReadableStream({
    pull: (controller) => controller.error(new TypeError("terminated", { cause: goAway })),
  });
  const response = new Response(body, { headers: { "content-type": httpCallType } });
  assert.equal(await endOf("http://node", () => Promise.resolve(response)), "link_lost");
});

test("a request was not sent if the server hangs up in the TLS handshake", async (t) => {
  const server = createServer((socket) => socket.once("data", () => socket.end()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  assert.equal(await endOf(`https://127.0.0.1:${port}`), "not_sent");
});

/** What an HTTP/2 proxy does with a request. `pass` sends it on to the node. */
type Treatment = (stream: ServerHttp2Stream, pass: () => Promise<unknown>) => unknown;

const treatments: Record<string, readonly [Treatment, outcome: string]> = {
  "retires the connection before it": [
    (stream) => stream.session!.goaway(constants.NGHTTP2_NO_ERROR, stream.id! - 2),
    "sent",
  ],
  "refuses its stream": [(stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM), "sent"],
  "retires the connection after it, and loses the answer": [
    async (stream, pass) => {
      await pass();
      stream.session!.destroy();
    },
    "indeterminate",
  ],
};

for (const [name, [treat, outcome]] of Object.entries(treatments)) {
  test(
    `a stateless handler runs once if an HTTP/2 proxy ${name}`,
    requires("openssl"),
    async (t) => {
      let runCount = 0;
      const functions = { mail: defineFunction({ handlers: { send: () => ++runCount } }) };
      const options = { listen: { port: 0 }, partitions: 1, logger: "silent" } as const;
      await using node = await startNode({ functions, ...options });
      const treated: Treatment[] = [];
      await using proxy = await startProxy(node.address, treated);
      t.after(trust(proxy.authority));
      const mail = httpClient<typeof functions>({ nodes: [proxy.url] }).get("mail", "any");
      await mail.send();
      treated.push(treat);
      const end = await mail.send().then(
        () => "sent",
        (error: unknown) => (error as LatticeError).indeterminate && "indeterminate",
      );
      assert.deepEqual([end, runCount, treated], [outcome, 2, []]);
    },
  );
}

/** Starts an HTTP/2 proxy, which takes the treatments of its next requests out of `treated`. */
async function startProxy(address: string, treated: Treatment[]) {
  const certificates = await makeCertificates();
  const { key, cert } = await certificates.make("proxy", ["IP:127.0.0.1"]);
  const server = createSecureServer({ key: readFileSync(key), cert: readFileSync(cert) });
  await certificates.remove();
  const closing = new AbortController();
  server.on("session", (session) => {
    closing.signal.addEventListener("abort", () => session.destroy());
  });
  server.on("stream", (stream: ServerHttp2Stream, { ":path": path = "" }) => {
    stream.on("error", noop);
    const pass = async (): Promise<Response> =>
      fetch(address.replace("ws:", "http:") + path, { method: "POST", body: await buffer(stream) });
    const answer = async (): Promise<void> => {
      const response = await pass();
      stream.respond({
        ":status": response.status,
        "content-type": response.headers.get("content-type")!,
      });
      stream.end(new Uint8Array(await response.arrayBuffer()));
    };
    void (treated.shift() ?? answer)(stream, pass);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    authority: certificates.authority,
    async [Symbol.asyncDispose]() {
      closing.abort();
      server.close();
      await once(server, "close");
    },
  };
}

/** Makes this process trust an authority, until the returned function is called. */
function trust(authority: string): () => void {
  const before = tls.getCACertificates();
  tls.setDefaultCACertificates([...before, authority]);
  return () => tls.setDefaultCACertificates(before);
}
