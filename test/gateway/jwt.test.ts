/** `jwtAuth` with the keys, clocks and key sets that issuers have. */
import assert from "node:assert/strict";
import { createSecretKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { createServer } from "node:http";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { SignJWT } from "jose";
import { jwtAuth, type JwtOptions } from "../../src/entry/node.ts";
import { tokenBytesMax, VerifiedTokens } from "../../src/gateway/auth/verified-tokens.ts";
import type { LatticeError } from "../../src/model/error.ts";
import { listen } from "./support/listen.ts";
import { savedForms, utf16le } from "../support/saved-texts.ts";

const secret = "0123456789abcdef0123456789abcdef";
const bytesOf = (text: string) => new TextEncoder().encode(text);
const newPair = () => generateKeyPairSync("ec", { namedCurve: "P-256" });
const inSeconds = (count: number) => Math.floor(Date.now() / 1_000) + count;

function sign(key: KeyObject | Uint8Array, claims: object = {}, kid?: string): Promise<string> {
  const alg = key instanceof Uint8Array ? "HS256" : "ES256";
  return new SignJWT({ sub: "ann", aud: "app", grants: [], exp: inSeconds(3_600), ...claims })
    .setProtectedHeader(kid === undefined ? { alg } : { alg, kid })
    .sign(key);
}

/** The id of the principal, or the code of the error. */
async function outcome(
  auth: ReturnType<typeof jwtAuth>,
  token: Promise<string>,
): Promise<string | undefined> {
  try {
    return (await auth({ token: await token, headers: {}, remoteAddress: "" }))?.id;
  } catch (error) {
    return (error as LatticeError).code;
  }
}

async function startIssuer() {
  const issuer = { isDown: false, fetchCount: 0, keys: [] as object[] };
  const server = await listen(
    createServer((_, response) => {
      issuer.fetchCount += 1;
      response.writeHead(issuer.isDown ? 503 : 200).end(JSON.stringify({ keys: issuer.keys }));
    }),
  );
  const publish = (kid?: string): KeyObject => {
    const { publicKey, privateKey } = newPair();
    issuer.keys.push({ ...publicKey.export({ format: "jwk" }), kid });
    return privateKey;
  };
  return { ...server, issuer, publish, auth: jwtAuth({ key: server.url, audience: "app" }) };
}

test("a secret and a public key may be strings, and a public key is never taken for a secret", async () => {
  assert.equal(
    await outcome(jwtAuth({ key: secret, audience: "app" }), sign(bytesOf(secret))),
    "ann",
  );
  const { publicKey, privateKey } = newPair();
  const pem = publicKey.export({ type: "spki", format: "pem" });
  for (const key of [pem, pem.replaceAll("\n", "\\n"), ...savedForms(pem), utf16le(pem)]) {
    const auth = jwtAuth({ key, audience: "app" });
    assert.equal(await outcome(auth, sign(privateKey)), "ann");
    assert.equal(await outcome(auth, sign(bytesOf(pem))), "unauthenticated");
  }
});

test("a key that is missing or guessable is refused at once, without being repeated", () => {
  const { publicKey } = newPair();
  for (const key of [
    undefined,
    "hunter2",
    "login.example.org/.well-known/openid/keys",
    "/etc/latticework/keys/the-public-key.pem",
    "-----BEGIN PUBLIC KEY-----",
    JSON.stringify(publicKey.export({ format: "jwk" })),
    publicKey.export({ type: "spki", format: "der" }).toString("base64"),
  ]) {
    assert.throws(
      () => jwtAuth({ key, audience: "app" } as JwtOptions),
      ({ code, message }: LatticeError) =>
        code === "invalid_argument" && (key === undefined || !message.includes(key)),
      key,
    );
  }
});

test("a clock that is ahead is forgiven, and an expired token only if that is asked for", async () => {
  const cases = [
    [undefined, { nbf: inSeconds(30) }, "ann"],
    [undefined, { nbf: inSeconds(300) }, "unavailable"],
    [undefined, { nbf: inSeconds(3_000) }, "unauthenticated"],
    [undefined, { nbf: "soon" }, "unauthenticated"],
    [undefined, { exp: inSeconds(-1) }, "unauthenticated"],
    [0, { nbf: inSeconds(250) }, "unavailable"],
    [600, { exp: inSeconds(-1) }, "ann"],
    [600, { exp: inSeconds(-601) }, "unauthenticated"],
  ] as const;
  for (const [clockTolerance, claims, expected] of cases) {
    const auth = jwtAuth({ key: secret, audience: "app", clockTolerance });
    const token = sign(bytesOf(secret), claims);
    assert.equal(await outcome(auth, token), expected, JSON.stringify([clockTolerance, claims]));
  }
});

test("while a key set is away a token is not called wrong", async () => {
  using served = await startIssuer();
  const token = sign(served.publish("one"), {}, "one");
  served.issuer.isDown = true;
  assert.equal(await outcome(served.auth, token), "unavailable");
  served.issuer.isDown = false;
  assert.equal(await outcome(served.auth, token), "ann");
  served[Symbol.dispose]();
  assert.equal(await outcome(served.auth, token), "ann");
  assert.equal(await outcome(jwtAuth({ key: served.url, audience: "app" }), token), "unavailable");
});

test("a key works as soon as it is published, also if tokens do not name it", async () => {
  using served = await startIssuer();
  for (const kid of ["one", "two", undefined]) {
    assert.equal(await outcome(served.auth, sign(served.publish(kid), {}, kid)), "ann");
  }
});

test("forged tokens are refused for good, and share their fetches of the key set", async () => {
  using served = await startIssuer();
  assert.equal(await outcome(served.auth, sign(served.publish("one"), {}, "one")), "ann");
  const { privateKey } = newPair();
  const forged = Array.from({ length: 50 }, (_, index) => sign(privateKey, {}, String(index)));
  await Promise.all(forged);
  const outcomes = await Promise.all(forged.map((token) => outcome(served.auth, token)));
  assert.deepEqual(new Set(outcomes), new Set(["unauthenticated"]));
  assert.ok(served.issuer.fetchCount <= 3, String(served.issuer.fetchCount));
});

test("a signature is verified once, and `principal` gets its own claims every time", async (t) => {
  const verify = t.mock.method(crypto.subtle, "verify");
  let count = 0;
  const auth = jwtAuth({
    key: secret,
    audience: "app",
    principal: ({ roles }) => ({ id: `${(roles as string[]).pop()!} ${++count}`, grants: [] }),
  });
  const token = sign(bytesOf(secret), { roles: ["guest"] });
  for (const id of ["guest 1", "guest 2", "guest 3"]) assert.equal(await outcome(auth, token), id);
  assert.equal(verify.mock.callCount(), 1);
  const unsigned = token.then((text) => text.replace(/[^.]+$/, "AAAA"));
  assert.equal(await outcome(auth, unsigned), "unauthenticated");
});

test("a remembered token is valid only in its time, and with its secret", async (t) => {
  const key = bytesOf(secret);
  const auth = jwtAuth({ key, audience: "app" });
  const now = Date.now();
  t.mock.timers.enable({ apis: ["Date"], now });
  const token = sign(key, { nbf: inSeconds(0) });
  for (const [laterS, expected] of [
    [0, "ann"],
    [3_600, "unauthenticated"],
    [-61, "unavailable"],
    [3_599, "ann"],
  ] as const) {
    t.mock.timers.setTime(now + laterS * 1_000);
    assert.equal(await outcome(auth, token), expected);
  }
  key.reverse();
  assert.equal(await outcome(auth, token), "unauthenticated");
});

for (const cause of ["age", "a new key"]) {
  test(`a remembered token ends with its key, when the set is fetched for ${cause}`, async (t) => {
    using served = await startIssuer();
    const verify = t.mock.method(crypto.subtle, "verify");
    const token = sign(served.publish("old"), {}, "old");
    for (let count = 0; count < 4; count++) assert.equal(await outcome(served.auth, token), "ann");
    assert.ok(verify.mock.callCount() <= 2);
    served.issuer.keys.length = 0;
    const key = served.publish("new");
    if (cause === "age") t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 600_000 });
    else assert.equal(await outcome(served.auth, sign(key, {}, "new")), "ann");
    assert.equal(await outcome(served.auth, token), "unauthenticated");
  });
}

test("only so many tokens are remembered", () => {
  const verified = new VerifiedTokens();
  const tokens = ["a", "b", "c"].map((letter) => letter.repeat(tokenBytesMax / 2));
  for (const token of tokens) verified.add(token, "keys", {});
  assert.equal(verified.claimsOf(tokens[0]!, "keys"), undefined);
  assert.deepEqual(verified.claimsOf(tokens[2]!, "keys"), {});
});

test("a secret works when bytes come from another realm, as under jsdom", async (t) => {
  const foreign = (runInNewContext("Uint8Array") as typeof Uint8Array).from(bytesOf(secret));
  const encode = t.mock.method(TextEncoder.prototype, "encode", () => foreign);
  const object = createSecretKey(foreign);
  t.mock.method(object, "export", () => foreign);
  const auths = [secret, foreign, object].map((key) => jwtAuth({ key, audience: "app" }));
  encode.mock.restore();
  for (const auth of auths) assert.equal(await outcome(auth, sign(bytesOf(secret))), "ann");
});

test("a principal ends with its token, unless it names an expiry of its own", async () => {
  const exp = inSeconds(60);
  const token = await sign(bytesOf(secret), { exp });
  const admit = (principal: unknown, clockTolerance?: number) => {
    const auth = jwtAuth({ key: secret, audience: "app", clockTolerance, principal } as JwtOptions);
    return Promise.resolve(auth({ token, headers: {}, remoteAddress: "" }));
  };
  const user = { id: "ann", grants: [] };
  const ending = { ...user, expiresAt: exp * 1_000 };
  const frozen = Object.freeze({ ...user });
  for (const principal of [frozen, { ...user, expiresAt: undefined }, Promise.resolve(frozen)])
    assert.deepEqual(await admit(() => principal), ending);
  assert.deepEqual(await admit(undefined), ending);
  assert.deepEqual(await admit(() => frozen, 5), { ...user, expiresAt: (exp + 5) * 1_000 });
  for (const expiresAt of [1, Infinity])
    assert.deepEqual(await admit(() => ({ ...user, expiresAt })), { ...user, expiresAt });
  assert.deepEqual(await admit(() => Object.create(user) as object), ending);
  assert.equal(await admit(() => undefined), undefined);
});

test("a token without the claim grants is refused, with the way out", async () => {
  const token = await sign(bytesOf(secret), { grants: undefined });
  const auth = jwtAuth({ key: secret, audience: "app" });
  await assert.rejects(async () => auth({ token, headers: {}, remoteAddress: "" }), {
    code: "unauthenticated",
    message: /no claim grants.*principal function/,
  });
});
