/** Which origins the entries of `allowedOrigins` stand for, and which pages count as a node's own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { AllowedOrigins, isOwnPage, isTrustedPage } from "../../src/transport/origins.ts";

const entries: readonly (readonly [string, readonly string[], readonly string[]])[] = [
  ["https://a.test", ["https://a.test"], ["http://a.test", "https://a.test:8", "https://axtest"]],
  ["https://A.test:443", ["https://a.test"], ["https://a.test:4430"]],
  ["https://bücher.test", ["https://xn--bcher-kva.test"], []],
  ["http://[::2]:80", ["http://[::2]"], []],
  ["http://10.0.0.5:*", ["http://10.0.0.5", "http://10.0.0.5:5173"], ["http://10.0.0.55"]],
  [
    "https://*.a.test",
    ["https://b.a.test", "https://c.b.a.test"],
    ["https://a.test", "https://ba.test", "https://b.a.test.evil.test", "https://b.a.test:8"],
  ],
  ["https://pr-*.a.test", ["https://pr-17.a.test"], ["https://pr-1.b.a.test", "https://b.a.test"]],
  ["capacitor://localhost", ["capacitor://localhost"], ["ionic://localhost"]],
  ["app://.", ["app://."], ["app://x"]],
  ["file://", ["file://"], ["null"]],
  ["moz-extension://*", ["moz-extension://3f2a-77"], ["https://a.test"]],
];

test("an entry matches the origins that its author meant, and no others", () => {
  for (const [entry, meant, others] of entries) {
    const allowed = new AllowedOrigins([entry]);
    assert.deepEqual(
      [...meant, ...others].filter((origin) => allowed.has(origin)),
      meant,
      entry,
    );
  }
});

test("entries that would allow everybody, or nobody, are reported and allow nobody", () => {
  const unusable = ["https://*", "https://a.*", "https://*.*.test", "https://ann@a.test"];
  const allowed = new AllowedOrigins(unusable);
  assert.deepEqual(allowed.unusable, unusable);
  for (const origin of ["https://a", "https://a.test", "https://a.b.test"]) {
    assert.equal(allowed.has(origin), false, origin);
  }
});

test("no entry makes the list throw, or allows a host that it does not name", async () => {
  const text = fc.string({ unit: fc.constantFrom(...Array.from("ab*.:/[](|)\\+?$1-@%")) });
  const scheme = fc.constantFrom("https", "app");
  await fc.assert(
    fc.property(scheme, text, (name, rest) => {
      assert.equal(new AllowedOrigins([`${name}://${rest}`]).has("https://evil.test"), false);
      assert.equal(isOwnPage({ origin: "https://evil.test", host: rest, forwarded: rest }), false);
    }),
  );
});

test("a page is a node's own if any proxy has passed on the host that it came from", () => {
  const page = { origin: "https://app.test", host: "127.0.0.1:7400" };
  const own = [
    { host: "app.test" },
    { host: "App.test:443" },
    { "x-forwarded-host": "app.test, inner.test" },
    { forwarded: 'for=192.0.2.1;host="app.test";proto=https, host=inner.test' },
    { "sec-fetch-site": "same-origin" },
  ];
  const foreign = [
    {},
    { host: "app.test:8443" },
    { host: "ann@app.test" },
    { forwarded: "for=192.0.2.1, host=app.test" },
    { "x-forwarded-host": "app.test", "sec-fetch-site": "cross-site" },
  ];
  const owned = [...own, ...foreign].filter((headers) => isOwnPage({ ...page, ...headers }));
  assert.deepEqual(owned, own);
});

test("a local page may use an application's cookies only while that is local too", () => {
  const page = { origin: "http://localhost:5173", host: "localhost:8080" };
  assert.ok(isTrustedPage(page, undefined));
  assert.ok(!isTrustedPage({ ...page, host: "app.test" }, undefined));
  assert.ok(!isTrustedPage({ ...page, "x-forwarded-host": "app.test" }, undefined));
});
