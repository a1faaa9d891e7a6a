/** How the S3 store treats odd answers, which a mock on loopback gives. Time-outs are virtual. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";
import { gzipSync } from "node:zlib";
import { openStore } from "../../../src/features/bucket/stores/open-store.ts";
import type { StoreAddress } from "../../../src/features/bucket/stores/store-address.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import type { Timers } from "../../../src/platform/platform.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";

type Reply = (response: ServerResponse, request: IncomingMessage) => void;

const keys = { accessKeyId: "HUSH-ID", secretAccessKey: "HUSH", sessionToken: "HUSH-TOKEN" };
const text = (value: string): Uint8Array => new TextEncoder().encode(value);
const reply =
  (status: number, body: string | Uint8Array = "", headers = {}): Reply =>
  (response) =>
    response.writeHead(status, headers).end(body);
const refuse = (status: number, code: string, more = ""): Reply =>
  reply(status, `<Error><Code>${code}</Code>${more}</Error>`);
const page = (content: string): Reply =>
  reply(200, `<ListBucketResult>${content}</ListBucketResult>`);

/** The mock gives the replies in turn, and repeats the last. */
async function mock(t: TestContext, ...replies: Reply[]) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const answer = replies[requests.push(request) - 1] ?? replies.at(-1)!;
    request.resume().on("end", () => answer(response, request));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const time = new VirtualTime({ seed: 1 });
  const { clock, ids } = time.node("a");
  let onTimer: (() => void) | undefined;
  const timers: Timers = {
    ...time.timers,
    after: (delayMs, run) => (onTimer?.(), time.timers.after(delayMs, run)),
  };
  /** Resolves when the store next sets a time limit. */
  const progress = () => new Promise<void>((resolve) => (onTimer = resolve));
  const open = (changes: Partial<StoreAddress> = {}) =>
    openStore(
      { url: "s3://shop/prod", endpoint, region: "us-east-1", credentials: () => keys, ...changes },
      { clock, ids, timers },
    );
  return { store: open(), open, requests, server, endpoint, time, progress };
}

function failure(code: string, advice = /./) {
  return (error: LatticeError): boolean => {
    assert.equal(error.code, code, error.message);
    assert.match(error.message, advice);
    assert.doesNotMatch(inspect(error), /HUSH|Signature=/);
    return true;
  };
}

const echo: Reply = (response, request) => {
  refuse(400, "Odd", `<Message>${request.headers.authorization!}</Message>`)(response, request);
};
const moved = reply(301, "", { "x-amz-bucket-region": "eu-west-1", location: "/elsewhere" });
const otherRegion = refuse(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>");

for (const [name, answer, code, advice] of [
  ["a missing bucket", refuse(404, "NoSuchBucket"), "failed_precondition", /create the bucket/],
  ["a web server's 404", reply(404, "<h1>Not Found</h1>"), "failed_precondition", /endpoint/],
  ["a redirect to a region", moved, "failed_precondition", /is in eu-west-1/],
  ["a signature for the wrong region", otherRegion, "failed_precondition", /is in eu-west-1/],
  ["a plain redirect", reply(307, "", { location: "/b" }), "failed_precondition", /not followed/],
  ["a denial", refuse(403, "AccessDenied"), "permission_denied", /allow s3:/],
  ["a wrong secret", refuse(403, "SignatureDoesNotMatch"), "unauthenticated", /secret/],
  ["a bare 401", reply(401), "unauthenticated", /access key/],
  ["an expired token", refuse(400, "ExpiredToken"), "unauthenticated", /renew/],
  ["a skewed clock", refuse(403, "RequestTimeTooSkewed"), "failed_precondition", /clock/],
  ["a conflict", refuse(409, "ConditionalRequestConflict"), "unavailable", /again/],
  ["an outage", refuse(503, "ServiceUnavailable"), "unavailable", /ServiceUnavailable/],
  ["a damaged body", refuse(400, "BadDigest"), "unavailable", /again/],
  ["a missing feature", refuse(501, "NotImplemented"), "incompatible", /conditional/],
  ["an echo of the signed headers", echo, "failed_precondition", /400 Odd;/],
] as const) {
  test(`${name} fails every method as ${code}, after one request`, async (t) => {
    const { store, requests } = await mock(t, answer);
    await assert.rejects(store.get("a"), failure(code, advice));
    await assert.rejects(store.put("a", new Uint8Array(200_000)), failure(code, advice));
    await assert.rejects(store.swap("a", text("one"), '"1"'), failure(code, advice));
    await assert.rejects(store.list("data/"), failure(code, advice));
    await assert.rejects(store.delete("a"), failure(code, advice));
    assert.equal(requests.length, 5);
  });
}

test("a web server's 200 is no object, no write and no empty list", async (t) => {
  const { store } = await mock(t, reply(200, "<h1>Welcome</h1>"));
  await assert.rejects(store.get("a"), failure("failed_precondition"));
  await assert.rejects(store.put("a", text("one")), failure("failed_precondition"));
  await assert.rejects(store.list(""), failure("failed_precondition"));
});

test("NoSuchKey is a missing object, a lost swap and a finished deletion", async (t) => {
  const { store } = await mock(t, refuse(404, "NoSuchKey"));
  assert.equal(await store.get("a"), undefined);
  assert.equal(await store.swap("a", text("one"), '"1"'), undefined);
  await store.delete("a");
});

test("a proxy that compresses changes neither the bytes nor the version", async (t) => {
  const headers = { etag: 'W/"1"', "content-encoding": "gzip" };
  const { store, requests } = await mock(t, reply(200, gzipSync("one"), headers));
  assert.deepEqual(await store.get("a"), { bytes: text("one"), version: '"1"' });
  assert.equal(requests[0]!.headers["accept-encoding"], "identity");
});

test("a range that the store ignores is cut out, and a wrong one is refused", async (t) => {
  const wrong = reply(206, "01", { etag: '"1"', "content-range": "bytes 0-1/5" });
  const { store } = await mock(t, reply(200, "01234", { etag: '"1"' }), wrong);
  const range = { offset: 2, length: 2 };
  assert.deepEqual((await store.get("a", range))?.bytes, text("23"));
  await assert.rejects(store.get("a", range), failure("failed_precondition"));
});

test("a list goes on after pages without keys of its own", async (t) => {
  const more =
    "<IsTruncated>true</IsTruncated><NextContinuationToken>a+&amp;&#61;</NextContinuationToken>";
  const { store, requests } = await mock(
    t,
    page(more),
    page(`<Contents><Key>prod/data/</Key></Contents>${more}`),
    page("<Contents><Key>prod/data/b</Key></Contents>"),
  );
  assert.deepEqual(await store.list("data/", "data/a"), ["data/b"]);
  assert.match(requests[2]!.url!, /start-after=prod%2Fdata%2Fa&continuation-token=a%2B%26%3D$/);
});

test("a store that ignores where a list starts is refused", async (t) => {
  const { store } = await mock(t, page("<Contents><Key>prod/a</Key></Contents>"));
  await assert.rejects(store.list("", "a"), failure("incompatible"));
});

test("a large body is sent with its length, and unsigned", async (t) => {
  const { store, requests } = await mock(t, reply(200, "", { etag: '"1"' }));
  await store.put("a", new Uint8Array(1_000_000));
  const { headers } = requests[0]!;
  assert.equal(headers["content-length"], "1000000");
  assert.equal(headers["transfer-encoding"], undefined);
  assert.equal(headers["x-amz-content-sha256"], "UNSIGNED-PAYLOAD");
});

test("a body that breaks off is unavailable", async (t) => {
  const { store } = await mock(t, (response) => {
    response.writeHead(200, { etag: '"1"', "content-length": 9 });
    response.write("one", () => response.destroy());
  });
  await assert.rejects(store.get("a"), failure("unavailable"));
});

test("a server that hangs is unavailable after ten seconds", async (t) => {
  const { store, server, time } = await mock(t, () => undefined);
  const swapping = store.swap("a", text("one"), undefined);
  await once(server, "request");
  time.advance(10_000);
  await assert.rejects(swapping, failure("unavailable", /waited 10 s for 127/));
});

test("a download may take minutes while it makes progress", async (t) => {
  const { store, server, time, progress } = await mock(t, () => undefined);
  const reading = store.get("a");
  const [, response] = (await once(server, "request")) as [unknown, ServerResponse];
  response.writeHead(200, { etag: '"1"' }).flushHeaders();
  await progress();
  const piece = new Uint8Array(64 * 1024);
  for (let count = 0; count < 20; count++) {
    time.advance(time.now + 9_000);
    response.write(piece);
    await progress();
  }
  response.end();
  assert.equal((await reading)?.bytes.length, 20 * piece.length);
});

test("credentials that fail or hang are unavailable, and malformed ones are refused", async (t) => {
  const { open, time, requests } = await mock(t, reply(500));
  const get = (credentials: StoreAddress["credentials"]) => open({ credentials }).get("a");
  const failing = get(() => Promise.reject(new SyntaxError("HUSH is not JSON")));
  await assert.rejects(failing, failure("unavailable", /failed with SyntaxError/));
  const hanging = get(() => new Promise(() => undefined));
  time.advance(10_000);
  await assert.rejects(hanging, failure("unavailable", /`credentials` function/));
  const malformed = get(() => ({ ...keys, sessionToken: "HUSH\nTOKEN" }));
  await assert.rejects(malformed, failure("unauthenticated"));
  assert.equal(requests.length, 0);
});

test("the defaults come from the environment, whose credentials may rotate", async (t) => {
  const { open, endpoint, requests } = await mock(t, reply(204));
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { AWS_ENDPOINT_URL: `${endpoint}/s3/`, AWS_REGION: "", AWS_DEFAULT_REGION: "auto" };
  const store = open({ endpoint: undefined, region: undefined, credentials: undefined });
  await assert.rejects(store.delete("a"), failure("unauthenticated", /set AWS_ACCESS_KEY_ID/));
  for (const id of ["first", "second"]) {
    const rotated = { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: "s", AWS_SESSION_TOKEN: id };
    Object.assign(process.env, rotated);
    await store.delete("a");
    const { url, headers } = requests.at(-1)!;
    assert.equal(url, "/s3/shop/prod/a");
    assert.match(headers.authorization!, new RegExp(`=${id}/20260101/auto/s3/.*security-token`));
    assert.equal(headers["x-amz-security-token"], id);
  }
});
