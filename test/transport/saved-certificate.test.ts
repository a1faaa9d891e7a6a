/** Certificates as editors and shells save them. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { Certificate } from "../../src/transport/node/certificate.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { refuses } from "../support/refuses.ts";
import { requires } from "../support/requires.ts";
import { savedForms, utf16le } from "../support/saved-texts.ts";

const world = nodePlatform({ logLevel: "silent" });

test("a byte-order mark hides no certificate's expiry", requires("openssl"), async (t) => {
  const certificates = await makeCertificates();
  t.after(() => certificates.remove());
  const files = await certificates.make("leaf", ["DNS:a.test"], 90);
  const [key, leaf] = [readFileSync(files.key, "utf8"), readFileSync(files.cert, "utf8")];
  const firstOf = (cert: string) =>
    new Certificate({ key: files.key, cert }, world).expiries[0]?.subject;
  for (const [at, bytes] of savedForms(leaf.replaceAll("\n", "\r\n")).entries()) {
    writeFileSync(files.cert, bytes);
    writeFileSync(files.key, savedForms(key)[at]!);
    assert.equal(firstOf(files.cert), "CN=leaf");
  }
  assert.equal(firstOf(`\uFEFF${leaf}`), "CN=leaf");
  writeFileSync(files.cert, `\uFEFF${leaf}\uFEFF${certificates.authority}`);
  assert.equal(firstOf(files.cert), "CN=Test authority");
  writeFileSync(files.cert, `friendlyName: Zoë\n${leaf}`, "latin1");
  assert.equal(firstOf(files.cert), "CN=leaf");
  writeFileSync(files.cert, utf16le(leaf));
  refuses(() => firstOf(files.cert), "invalid_argument", /leaf\.crt .*save it as UTF-8/);
  writeFileSync(files.cert, "");
  refuses(() => firstOf(files.cert), "invalid_argument", /leaf\.crt is empty/);
});
