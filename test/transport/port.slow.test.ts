/**
 * A node's port beyond loopback: what other machines find there. 127.0.0.2 stands for an address that
 * they can reach; only this machine can.
 */
import assert from "node:assert/strict";
import { copyFile, readFile } from "node:fs/promises";
import { request } from "node:http";
import { get } from "node:https";
import { connect, type AddressInfo, type Socket } from "node:net";
import { after, test } from "node:test";
import * as tls from "node:tls";
import { WebSocket } from "ws";
import { ClusterSecret } from "../../src/platform/node/cluster-secret.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { Recorder } from "../../src/testing/conformance/recorder.ts";
import { maxHeaderBytes, unfinishedHandshakeCountMax } from "../../src/transport/limits.ts";
import { Certificate } from "../../src/transport/node/certificate.ts";
import type { PortPolicy } from "../../src/transport/node/port-policy.ts";
import { nodeTlsOptions } from "../../src/transport/node/port.ts";
import { WebSocketTransport } from "../../src/transport/node/websocket-transport.ts";
import { closeCodes } from "../../src/wire/close-codes.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { refuses } from "../support/refuses.ts";
import { requires } from "../support/requires.ts";

const platform = nodePlatform({ logLevel: "silent" });
after(() => {
  platform.close();
});

const host = "127.0.0.2";
const secret = new ClusterSecret(["s".repeat(43)], "test");

/** A node's transport and port; frames are sent back. */
async function openNode(policy: PortPolicy = { secret }) {
  const transport = new WebSocketTransport(platform.timers, { policy });
  const accepted: Recorder[] = [];
  const listener = await transport.listen({ host, port: 0 }, (connection) => {
    const recorder = new Recorder();
    recorder.connection = connection;
    accepted.push(recorder);
    return recorder;
  });
  return { transport, listener, accepted, port: Number(new URL(listener.address).port) };
}

function dial(transport: WebSocketTransport, address: string): Recorder {
  const recorder = new Recorder();
  recorder.connection = transport.dial(address, recorder);
  return recorder;
}

/** The status of a request over TLS, without looking at the certificate. */
function statusOf(port: number, headers: Record<string, string> = {}): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = { host, port, headers, rejectUnauthorized: false, agent: false };
    get(options, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).on("error", reject);
  });
}

test(
  "nodes speak TLS without a certificate, and know each other",
  requires("loopbacks"),
  async () => {
    const { transport, listener, accepted } = await openNode();
    assert.match(listener.address, /^wss:/);
    const dialled = dial(transport, listener.address);
    await dialled.opened();
    dialled.connection.send(Uint8Array.of(1, 2, 3));
    await accepted[0]!.until(() => accepted[0]!.frames.length === 1);
    assert.deepEqual([...accepted[0]!.frames[0]!], [1, 2, 3]);
    assert.ok(dialled.connection.isProven);
    assert.ok(accepted[0]!.connection.isProven);
    dialled.connection.terminate();
    await accepted[0]!.closed();
    await listener.close();
  },
);

test("who decrypts between two nodes is found out", requires("loopbacks"), async () => {
  const { transport, listener, port } = await openNode();
  const { pskCallback } = nodeTlsOptions;
  const between = tls.createServer({ pskCallback: () => pskCallback().psk }, (near) => {
    const far = tls.connect({ ...nodeTlsOptions, host, port });
    near.pipe(far).pipe(near);
    for (const end of [near, far]) end.on("error", () => near.destroy());
  });
  await new Promise<void>((resolve) => between.listen(0, host, resolve));
  const { port: nearPort } = between.address() as AddressInfo;
  const dialled = dial(transport, `wss://${host}:${nearPort}`);
  await dialled.closed();
  assert.equal(dialled.ended?.code, closeCodes.unauthenticated);
  assert.ok(!dialled.events.includes("open"));
  between.close();
  await listener.close();
});

test("a certificate that is commented out is ignored", requires("openssl"), async (t) => {
  const certificates = await makeCertificates();
  t.after(() => certificates.remove());
  const { key, cert } = await certificates.make("new", ["DNS:a.test"], 90);
  const pem = `${certificates.authority.replace(/^(?=.)/gm, "# ")}${await readFile(cert, "utf8")}`;
  assert.equal(new Certificate({ key, cert: pem }, platform).expiries[0]?.subject, "CN=new");
});

test(
  "clients get the certificate, also a renewed one, and a broken one changes nothing",
  requires("loopbacks", "openssl"),
  async () => {
    const certificates = await makeCertificates();
    const first = await certificates.make("first", ["IP:127.0.0.2"]);
    const second = await certificates.make("second", ["IP:127.0.0.2"]);
    const certificate = new Certificate(first, platform);
    const { listener, port } = await openNode({ secret, certificate, servesClients: true });
    const nameSeen = async (): Promise<string> => {
      const socket = new WebSocket(listener.address, { ca: certificates.authority });
      const name = await new Promise<string>((resolve, reject) => {
        socket.on("error", reject);
        socket.once("upgrade", (response) => {
          assert.ok(response.socket instanceof tls.TLSSocket);
          resolve(String(response.socket.getPeerCertificate().subject.CN));
        });
      });
      socket.terminate();
      return name;
    };
    assert.equal(await nameSeen(), "first");
    await copyFile(second.cert, first.cert);
    certificate.look();
    assert.equal(await nameSeen(), "first", "the key is not there yet");
    await copyFile(second.key, first.key);
    certificate.look();
    assert.equal(await nameSeen(), "second");
    const page = `https://${host}:${port}`;
    assert.equal(await statusOf(port, { origin: page }), 404);
    assert.equal(await statusOf(port, { origin: "https://elsewhere.test" }), 403);
    await listener.close();
    refuses(
      () => new Certificate({ key: first.key, cert: certificates.folder }, platform),
      "invalid_argument",
      /tls: .*key and cert must be PEM texts or files/,
    );
    await certificates.remove();
  },
);

test(
  "without auth no client of another machine is served",
  requires("loopbacks", "openssl"),
  async () => {
    const certificates = await makeCertificates();
    const pair = await certificates.make("node", ["IP:127.0.0.2"]);
    const certificate = new Certificate(pair, platform);
    const { listener, port } = await openNode({ secret, certificate });
    assert.equal(await statusOf(port), 403);
    // To say that one is a node does not help who cannot prove it.
    assert.equal(await statusOf(port, { "lattice-proof": "x".repeat(43) }), 403);
    const socket = new WebSocket(listener.address, {
      rejectUnauthorized: false,
      headers: { "lattice-proof": "x".repeat(43) },
    });
    socket.once("open", () => {
      socket.send(new Uint8Array(10));
    });
    assert.equal(await new Promise((resolve) => socket.once("close", resolve)), 4401);
    await listener.close();
    await certificates.remove();
  },
);

test("programs on this machine use the same port without TLS", requires("loopbacks"), async () => {
  const { listener, port } = await openNode();
  const statusAt = (name: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      request({ host, port, agent: false, headers: { host: name } }, (response) => {
        response.resume();
        resolve(response.statusCode);
      })
        .on("error", reject)
        .end();
    });
  assert.equal(await statusAt("localhost"), 404);
  assert.equal(await statusAt("elsewhere.test"), 403);
  await listener.close();
});

test("a client has less room for a frame than a node", requires("loopbacks"), async () => {
  const { transport, listener, accepted, port } = await openNode();
  const frame = new Uint8Array(2 * 1024 * 1024);
  const client = new WebSocket(`ws://${host}:${port}`, { headers: { host: "localhost" } });
  client.once("open", () => {
    client.send(frame);
  });
  assert.equal(await new Promise((resolve) => client.once("close", resolve)), 1009);
  assert.deepEqual(accepted[0]!.frames, []);
  const node = dial(transport, listener.address);
  await node.opened();
  node.connection.send(frame);
  await accepted[1]!.until(() => accepted[1]!.frames.length === 1);
  node.connection.terminate();
  await accepted[1]!.closed();
  await listener.close();
});

test("headers that are too long or never end cut a connection", requires("loopbacks"), async () => {
  const { listener, port } = await openNode();
  const cutAfter = (text: string): Promise<unknown> => {
    const socket = tls.connect({ ...nodeTlsOptions, host, port }, () => socket.write(text));
    socket.on("error", () => undefined);
    socket.resume();
    return new Promise((resolve) => socket.once("close", resolve));
  };
  const begun = "GET / HTTP/1.1\r\nHost: localhost\r\nX: ";
  await cutAfter(`${begun}${"x".repeat(maxHeaderBytes)}`);
  await cutAfter(begun);
  await listener.close();
});

test(
  "a node gets in through a flood of connections that never finish",
  requires("loopbacks"),
  async () => {
    const { transport, listener, accepted, port } = await openNode();
    const idle: Socket[] = [];
    for (let i = 0; i < unfinishedHandshakeCountMax + 100; i++) {
      const socket = connect(port, host);
      socket.on("error", () => undefined);
      socket.resume();
      idle.push(socket);
      await new Promise((resolve) => socket.once("connect", resolve));
      // The beginning of a TLS handshake, or nothing at all.
      if (i % 2 === 0) socket.write(Uint8Array.of(22, 3, 1, 2));
    }
    const dialled = dial(transport, listener.address);
    await dialled.opened();
    assert.equal(dialled.endMessage, "");
    assert.equal(accepted.length, 1);
    dialled.connection.terminate();
    // They are all cut off in the end, without another connection that pushes them out.
    for (const socket of idle) {
      if (!socket.closed) await new Promise((resolve) => socket.once("close", resolve));
    }
    await listener.close();
  },
);
