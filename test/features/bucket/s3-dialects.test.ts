/** The S3 store and the probe, on imitations of the ways in which real stores differ. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test, type TestContext } from "node:test";
import { Archive } from "../../../src/features/bucket/archive.ts";
import { blockingGzip } from "../../../src/features/bucket/format/gzip.ts";
import { HeadKeeper, type NewHead } from "../../../src/features/bucket/head-keeper.ts";
import { honorsConditions, sweepProbes } from "../../../src/features/bucket/starting/probe.ts";
import { ok, refuse, standInNetwork } from "./stand-in-network.ts";

const key = { AWS_ACCESS_KEY_ID: "the-id", AWS_SECRET_ACCESS_KEY: "the-secret" };
const env = { ...key, AWS_ENDPOINT_URL: "https://store.test" };
const byte = (value: number): Uint8Array => Uint8Array.of(value);
const unmet = (): Response => refuse(412, "PreconditionFailed");

/** Sees each write first, and may refuse it or change its headers. */
type Quirk = (headers: Headers, now: number, tags: Map<string, string>) => Response | false | void;

/** A store of tiny objects, whose ETags are their contents. */
function imitate(t: TestContext, quirk: Quirk) {
  const tags = new Map<string, string>();
  const network = standInNetwork(t, env, async (request, now) => {
    const { method, headers } = request;
    const name = new URL(request.url).pathname.slice("/shop/".length);
    if (method === "DELETE") return (tags.delete(name), ok());
    const keys = [...tags.keys()].map((one) => `<Key>${one}</Key>`).join("");
    if (name === "") return new Response(`<ListBucketResult>${keys}</ListBucketResult>`);
    if (method === "GET")
      return tags.has(name) ? ok(`"${tags.get(name)!}"`) : refuse(404, "NoSuchKey");
    const refusal = quirk(headers, now, tags);
    if (refusal instanceof Response) return refusal;
    const wanted = headers.get("if-match")?.replaceAll('"', "") ?? tags.get(name);
    if (wanted !== tags.get(name) || (headers.has("if-none-match") && tags.has(name)))
      return unmet();
    tags.set(name, Buffer.from(await request.arrayBuffer()).toString("hex"));
    return ok(`"${tags.get(name)!}"`);
  });
  const archive = new Archive(network.open(), blockingGzip, network.platform);
  return { ...network, tags, archive, probe: () => honorsConditions(archive, network.platform) };
}

const isQuoted = (headers: Headers): boolean => headers.get("if-match")?.includes('"') === true;
const ceph: Quirk = (headers) => isQuoted(headers) && unmet();

function oncePerSecond(status: number): Quirk {
  let triedAt = -Infinity;
  return (_, now) => {
    const isEarly = now < triedAt + 1_000;
    triedAt = now;
    return isEarly && refuse(status, "SlowDown");
  };
}

function sweptAtWrite(count: number): Quirk {
  return (_headers, _now, tags) => (--count === 0 ? tags.clear() : undefined);
}

const probed: [string, boolean, Quirk][] = [
  ["wants ETags without quotes", true, ceph],
  ["answers a second write in a second with 429", true, oncePerSecond(429)],
  ["answers it with 503", true, oncePerSecond(503)],
  ["is swept early in the test", true, sweptAtWrite(2)],
  ["is swept late in the test", true, sweptAtWrite(4)],
  ["ignores If-Match", false, (headers) => headers.delete("if-match")],
  ["ignores If-None-Match", false, (headers) => headers.delete("if-none-match")],
];
for (const [name, honors, quirk] of probed) {
  test(`the probe ${honors ? "trusts" : "distrusts"} a store that ${name}`, async (t) => {
    const { probe, tags } = imitate(t, quirk);
    assert.equal(await probe(), honors);
    assert.equal(tags.size, 0);
  });
}

test("the probe refuses a store on which If-Match never works", async (t) => {
  const { probe, tags } = imitate(t, (headers) => headers.has("if-match") && unmet());
  await assert.rejects(probe(), { code: "incompatible", message: /right ETag/ });
  assert.equal(tags.size, 0);
});

test("others are not blamed for a store that refuses every change of the head", async (t) => {
  const { archive, platform } = imitate(t, unmet);
  await assert.rejects(
    new HeadKeeper(archive, platform).change(() => ({}) as NewHead),
    /has not changed/,
  );
});

test("leftovers of probes are swept, and nothing else", async (t) => {
  const { archive, tags } = imitate(t, () => false);
  for (const name of ["probe-a_1", "probe-notes.txt", "readme"]) tags.set(`prod/${name}`, "00");
  await sweepProbes(archive);
  assert.deepEqual([...tags.keys()], ["prod/probe-notes.txt", "prod/readme"]);
});

test("a node that never probes learns once to leave out the quotes", async (t) => {
  const { open, requests } = imitate(t, ceph);
  const first = await open().swap("a", byte(1), undefined);
  const store = open();
  const second = await store.swap("a", byte(2), first);
  requests.length = 0;
  assert.equal(await store.swap("a", byte(3), second), '"03"');
  assert.equal(await store.swap("a", byte(4), second), undefined);
  assert.equal(requests.length, 2);
});

test("a stale ETag is not tried without quotes, which a store might ignore", async (t) => {
  const { open } = imitate(t, (headers) =>
    isQuoted(headers) ? false : headers.delete("if-match"),
  );
  await open().put("a", byte(1));
  assert.equal(await open().swap("a", byte(2), '"stale"'), undefined);
});

for (const [value, waitMs] of [
  ["3", 3_000],
  ["Mon, 01 Jun 2020 10:00:07 GMT", 7_000],
  ["86400", 15_000],
  ["soon", 0],
] as const) {
  test(`Retry-After: ${value} delays the next request by ${waitMs} ms`, async (t) => {
    const headers = { "retry-after": value, date: "Mon, 01 Jun 2020 10:00:00 GMT" };
    const answers = [refuse(503, "ServiceUnavailable", headers), ok()];
    const { open, time } = standInNetwork(t, env, () => answers.shift()!);
    const store = open();
    await assert.rejects(store.swap("a", byte(1), undefined), { code: "unavailable" });
    await store.get("a");
    assert.equal(Math.round(time.now), waitMs);
  });
}

test("a store that keeps throttling is unavailable after three requests", async (t) => {
  const { open, requests } = standInNetwork(t, env, () => refuse(429, ""));
  await assert.rejects(open().put("a", byte(1)), { code: "unavailable" });
  assert.equal(requests.length, 3);
});

test("uploads carry a signed checksum and the encryption headers, which reads lack", async (t) => {
  const { open, requests } = standInNetwork(t, { ...env, AWS_SSE_KMS_KEY_ID: "alias/a" }, () =>
    ok(),
  );
  const body = Buffer.alloc(2_500_000, "seven b");
  await open().put("a", body);
  await open().get("a");
  const { headers } = requests[0]!;
  assert.equal(headers.get("content-md5"), createHash("md5").update(body).digest("base64"));
  assert.equal(headers.get("x-amz-server-side-encryption"), "aws:kms");
  assert.equal(headers.get("x-amz-server-side-encryption-aws-kms-key-id"), "alias/a");
  assert.match(headers.get("authorization")!, /content-md5;.*encryption/);
  assert.doesNotMatch([...requests[1]!.headers.keys()].join(), /encryption/);
});

test("the bucket is in the host name where that is wanted and possible", async (t) => {
  const { open, requests } = standInNetwork(t, key, () => ok());
  for (const [style, address, expected] of [
    ["", { region: "eu-west-1" }, "https://shop.s3.eu-west-1.amazonaws.com/prod/a"],
    ["", { url: "s3://a.b", region: "cn-north-1" }, "https://s3.cn-north-1.amazonaws.com.cn/a.b/a"],
    ["", { endpoint: "https://t3.storage.dev" }, "https://shop.t3.storage.dev/prod/a"],
    ["", { endpoint: "https://shop.test" }, "https://shop.test/shop/prod/a"],
    ["path", {}, "https://s3.us-east-1.amazonaws.com/shop/prod/a"],
    ["virtual", { endpoint: "http://store.test:81" }, "http://shop.store.test:81/prod/a"],
    ["virtual", { endpoint: "http://127.0.0.1" }, "http://127.0.0.1/shop/prod/a"],
    ["virtual", { endpoint: "http://[::1]" }, "http://[::1]/shop/prod/a"],
  ] as const) {
    process.env["AWS_S3_ADDRESSING_STYLE"] = style;
    await open(address).get("a");
    assert.equal(requests.at(-1)!.url, expected);
  }
});

test("a store that demands virtual hosts gets them from then on", async (t) => {
  const { open, requests } = standInNetwork(t, env, ({ url }) =>
    url.startsWith("https://shop.store.test/prod/")
      ? ok()
      : refuse(403, "SecondLevelDomainForbidden"),
  );
  const store = open();
  await Promise.all([store.get("a"), store.put("b", byte(1))]);
  requests.length = 0;
  await store.get("a");
  assert.equal(requests.length, 1);
});

test("refusals name the setting that helps", async (t) => {
  let answer: Response | undefined;
  const variables = { ...env, AWS_S3_ADDRESSING_STYLE: "path", HTTPS_PROXY: "http://proxy.test" };
  const store = standInNetwork(
    t,
    variables,
    () => answer ?? Promise.reject(new TypeError()),
  ).open();
  await assert.rejects(store.get("a"), /NODE_USE_ENV_PROXY/);
  answer = refuse(404, "NoSuchKey");
  await assert.rejects(store.list("data/"), /remove the bucket's name/);
  for (const [refusal, advice] of [
    [refuse(403, "AccessDenied", {}, "not on shop/virtual-host-1/a"), /demands encryption/],
    [refuse(501, "NotImplemented", {}, "KMS is not configured"), /AWS_SSE_KMS_KEY_ID/],
    [refuse(403, "PathStyleDomainForbidden"), /AWS_S3_ADDRESSING_STYLE/],
    [refuse(400, "InvalidRequest", {}, "Use virtual hosted style"), /AWS_S3_ADDRESSING_STYLE/],
  ] as const) {
    answer = refusal;
    await assert.rejects(store.put("a", byte(1)), advice);
  }
});

test("a variable with a bad value is named", (t) => {
  const { open } = standInNetwork(t, env, () => ok());
  for (const name of [
    "AWS_S3_ADDRESSING_STYLE",
    "AWS_SERVER_SIDE_ENCRYPTION",
    "AWS_SSE_KMS_KEY_ID",
  ]) {
    process.env = { ...env, [name]: "yes please" };
    assert.throws(open, { code: "invalid_argument", message: new RegExp(name) });
  }
});
