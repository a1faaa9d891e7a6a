/** The roles of ECS and EKS. `fetch` is replaced, so no address in this file is ever contacted. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { inspect } from "node:util";
import { RoleCredentials } from "../../../src/features/bucket/stores/role-credentials.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { ok, refuse, standInNetwork } from "./stand-in-network.ts";

const hourMs = 3_600_000;
const full = { AWS_CONTAINER_CREDENTIALS_FULL_URI: "https://agent.test/v1" };
/** An hour after virtual time begins. */
const expiry = "2026-01-01T01:00:00Z";
const fromAgent = (): Response =>
  Response.json({ AccessKeyId: "ID", SecretAccessKey: "HUSH", Token: "T+/=", Expiration: expiry });
const fromSts = (): Response =>
  new Response(`<Credentials><AccessKeyId>ID</AccessKeyId><SecretAccessKey>HUSH</SecretAccessKey>
    <SessionToken>T+/=</SessionToken><Expiration>${expiry}</Expiration></Credentials>`);

/** The store accepts only the role's key. Every other request goes to `issue`, and is listed in `asked`. */
function withRole(t: TestContext, variables: Record<string, string>, issue = fromAgent) {
  const asked: Request[] = [];
  const refusals: Response[] = [];
  const network = standInNetwork(
    t,
    { AWS_ENDPOINT_URL_S3: "https://store.test", ...variables },
    (request) => {
      if (!request.url.startsWith("https://store.test/")) return (asked.push(request), issue());
      const hasKey = request.headers.get("x-amz-security-token") === "T+/=";
      return refusals.shift() ?? (hasKey ? ok() : refuse(403, "InvalidAccessKeyId"));
    },
  );
  return { ...network, asked, refusals };
}

function tokenFile(t: TestContext): string {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-token-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(path.join(folder, "token"), "first+\n");
  return path.join(folder, "token");
}

test("without a role's variables nobody is asked, and a key comes before a role", async (t) => {
  const { open, asked } = withRole(t, {});
  await assert.rejects(open().get("a"), /credentials are missing/);
  Object.assign(process.env, full, { AWS_ACCESS_KEY_ID: "own", AWS_SECRET_ACCESS_KEY: "HUSH" });
  await assert.rejects(open().get("a"), /InvalidAccessKeyId/);
  assert.equal(asked.length, 0);
});

test("a task of ECS asks its agent once for many requests", async (t) => {
  const { open, asked } = withRole(t, {
    AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: "/v2/task",
    AWS_CONTAINER_AUTHORIZATION_TOKEN: "Basic abc",
  });
  const store = open();
  await Promise.all([store.get("a"), store.get("b")]);
  await store.get("c");
  assert.deepEqual(
    asked.map(({ url, headers, redirect }) => [url, headers.get("authorization"), redirect]),
    [["http://169.254.170.2/v2/task", "Basic abc", "manual"]],
  );
});

test("a pod reads its token again for each renewal", async (t) => {
  const file = tokenFile(t);
  const { open, asked, time } = withRole(t, {
    ...full,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file,
  });
  const store = open();
  await store.get("a");
  writeFileSync(file, "second");
  for (const at of [hourMs / 3, hourMs]) {
    time.advance(at);
    await store.get("a");
  }
  assert.deepEqual(
    asked.map(({ headers }) => headers.get("authorization")),
    ["first+", "second"],
  );
  rmSync(file);
  await assert.rejects(open().get("a"), { code: "unauthenticated", message: /ENOENT/ });
});

test("a web identity is exchanged at the region's STS, or at the one that is named", async (t) => {
  const variables = { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile(t), AWS_ROLE_ARN: "arn:role/shop" };
  const { open, asked } = withRole(t, { ...full, ...variables }, fromSts);
  await open({ region: "eu-west-1" }).get("a");
  process.env["AWS_ENDPOINT_URL_STS"] = "https://sts.test";
  await open().get("a");
  assert.deepEqual(
    asked.map(({ url }) => url),
    ["https://sts.eu-west-1.amazonaws.com/", "https://sts.test/"],
  );
  assert.deepEqual(Object.fromEntries(new URLSearchParams(await asked[0]!.text())), {
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: "arn:role/shop",
    RoleSessionName: "latticework",
    WebIdentityToken: "first+",
  });
});

test("each partition of Amazon has its own STS and S3", async (t) => {
  const variables = { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile(t), AWS_ROLE_ARN: "arn:role/shop" };
  const { open, requests } = standInNetwork(t, variables, fromSts);
  for (const [region, domain] of Object.entries({
    "us-gov-west-1": "amazonaws.com",
    "cn-northwest-1": "amazonaws.com.cn",
    "eusc-de-east-1": "amazonaws.eu",
    "eu-isoe-west-1": "cloud.adc-e.uk",
    "us-iso-east-1": "c2s.ic.gov",
    "us-isob-east-1": "sc2s.sgov.gov",
    "us-isof-south-1": "csp.hci.ic.gov",
  })) {
    await open({ region }).delete("a");
    assert.deepEqual(
      requests.splice(0).map(({ url }) => new URL(url).host),
      [`sts.${region}.${domain}`, `shop.s3.${region}.${domain}`],
    );
  }
});

test("a token goes to no other host without TLS", (t) => {
  const { open } = withRole(t, {});
  for (const [kind, value] of [
    ["FULL", "http://127.0.0.1.test/"],
    ["FULL", "agent"],
    ["RELATIVE", "@other.test/"],
    ["RELATIVE", ".other.test/"],
  ] as const) {
    process.env = {
      AWS_ENDPOINT_URL: "https://store.test",
      [`AWS_CONTAINER_CREDENTIALS_${kind}_URI`]: value,
    };
    assert.throws(open, { code: "invalid_argument", message: new RegExp(kind) });
  }
});

test("an issuer's failure says whether to wait, and repeats no secret", async (t) => {
  let answer: Response;
  const { open } = withRole(
    t,
    { ...full, AWS_CONTAINER_AUTHORIZATION_TOKEN: "HUSH" },
    () => answer,
  );
  for (const [given, code] of [
    [refuse(500, ""), "unavailable"],
    [refuse(400, "Throttling"), "unavailable"],
    [refuse(400, "RequestThrottledException"), "unavailable"],
    [refuse(400, "RequestLimitExceeded"), "unavailable"],
    [refuse(400, "RequestTimeout"), "unavailable"],
    [refuse(400, "IDPCommunicationError"), "unavailable"],
    [refuse(400, "InvalidIdentityToken"), "unavailable"],
    [refuse(400, "ExpiredTokenException"), "unauthenticated"],
    [refuse(403, "AccessDenied", {}, "HUSH is wrong"), "unauthenticated"],
    [new Response('{"SecretAccessKey":"HUSH'), "unauthenticated"],
    [Response.json(null), "unauthenticated"],
  ] as const) {
    answer = given;
    await assert.rejects(
      open().get("a"),
      (error: LatticeError) => error.code === code && !inspect(error).includes("HUSH"),
    );
  }
});

for (const code of ["ExpiredToken", "InvalidAccessKeyId", "InvalidToken"]) {
  test(`after ${code}, a key is replaced at once, but not again and again`, async (t) => {
    const { open, asked, refusals, time } = withRole(t, full);
    const store = open();
    refusals.push(refuse(400, code));
    await store.get("a");
    assert.equal(asked.length, 2);
    time.advance(6_000);
    refusals.push(...Array.from({ length: 30 }, () => refuse(400, code)));
    for (const key of "abcde") await assert.rejects(store.get(key), { code: "unauthenticated" });
    assert.equal(asked.length, 3);
  });
}

test("a key is renewed at half of its life, and outlasts failed renewals until it expires", async () => {
  const time = new VirtualTime({ seed: 1 });
  const issuer = { isDown: false, count: 0 };
  const credentials = new RoleCredentials(async () => {
    const key = { accessKeyId: `${++issuer.count}`, secretAccessKey: "HUSH" };
    if (issuer.isDown) throw new LatticeError("unauthenticated", "refused");
    return { key, expiresAt: time.wallNow + hourMs };
  }, time.node("a"));
  const attempt = { what: "a test", signal: new AbortController().signal, allow: () => undefined };
  const keysAt = async (...minutes: number[]): Promise<string> => {
    let ids = "";
    for (const minute of minutes) {
      time.advance(minute * 60_000);
      ids += (await credentials.get(attempt)).accessKeyId;
      await nextTurn();
    }
    return ids;
  };
  assert.equal(await keysAt(0, 29, 31, 32), "1112");
  issuer.isDown = true;
  assert.equal(await keysAt(62, 62.1, 90.9), "222");
  assert.equal(issuer.count, 4);
  await assert.rejects(keysAt(92), { code: "unavailable", message: "refused" });
  issuer.isDown = false;
  assert.equal(await keysAt(93), "6");
});
