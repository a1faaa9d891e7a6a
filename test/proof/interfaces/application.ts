/**
 * `application`: a page that an Express application serves, opened from another machine. Through the
 * application's own port two people join, vote and see each other's votes; a stranger without its
 * cookie is refused, and so is a page of another site that a person with the cookie opens.
 *
 * Control: the application's `auth` admits everybody.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { chromium, type BrowserContext } from "playwright-core";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { forkedAt } from "../../../scripts/cluster/process-place.ts";
import { bundle } from "../../../scripts/programs/bundle.ts";
import { bundleClient } from "../../support/bundle-client.ts";
import { chromiumPath } from "../../support/chromium-path.ts";
import { HostNetwork } from "../../support/host-network.ts";
import { exactly, type Proof, type ProofOptions, type Verdict } from "../proof.ts";

const app = "app";
const visitor = "visitor";
const port = "3000";
const site = `http://app.test:${port}`;
const otherSite = `http://other.test:${port}`;
const address = `ws://app.test:${port}/lattice`;

async function run({ control, say }: ProofOptions): Promise<Verdict> {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-application-"));
  await bundleClient({
    entry: path.join(import.meta.dirname, "application/page.ts"),
    outdir: folder,
    alias: { "latticework/client": path.join(repositoryRoot, "src/entry/client-browser.ts") },
  });
  const network = await HostNetwork.create([app, visitor]);
  await network.setNames({ "app.test": [app], "other.test": [app] });
  const [program = ""] = await bundle(["test/proof/interfaces/application/server.ts"]);
  const server = fork(
    program,
    [folder, port, control ? "open" : "locked"],
    forkedAt(network.place(app), []),
  );
  const ended = once(server, "close");
  try {
    await once(server, "message");
    say("the application runs; opening its page from another machine");
    return await visit(browserOf(network, folder));
  } finally {
    server.kill("SIGKILL");
    await ended;
    await network.remove();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** A program that starts the browser on the visitor's machine. */
function browserOf(network: HostNetwork, folder: string): string {
  const { inside = [] } = network.place(visitor);
  const file = path.join(folder, "browser.sh");
  writeFileSync(file, `#!/bin/sh\nexec ${inside.join(" ")} ${chromiumPath() ?? ""} "$@"\n`);
  chmodSync(file, 0o755);
  return file;
}

async function visit(executablePath: string): Promise<Verdict> {
  const browser = await chromium.launch({
    executablePath,
    headless: true,
    args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking", "--disable-sync"],
  });
  try {
    const people = ["ann", "ben"] as const;
    const contexts = await Promise.all(people.map(() => browser.newContext()));
    const seen = await Promise.all(
      people.map((name, index) => take(contexts[index]!, `${site}/login/${name}`, 2)),
    );
    const stranger = await take(await browser.newContext(), site, 1);
    const elsewhere = await take(contexts[0]!, otherSite, 1);
    const wanted = '{"people":["ann","ben"],"tally":{"tea":2}}';
    return {
      figures: [
        exactly("what ann sees", seen[0]!, wanted),
        exactly("what ben sees", seen[1]!, wanted),
        exactly("a visitor without the cookie", stranger, '"unauthenticated"'),
        exactly("the page of another site", elsewhere, '"unavailable"'),
      ],
      counts: { people: people.length },
      records: [],
    };
  } finally {
    await browser.close();
  }
}

/** Opens the page and lets it take part; as JSON. */
async function take(context: BrowserContext, url: string, voters: number): Promise<string> {
  const page = await context.newPage();
  await page.goto(url);
  await page.waitForFunction("typeof take === 'function'");
  const told: unknown = await page.evaluate(`take(${JSON.stringify(address)}, "tea", ${voters})`);
  return JSON.stringify(told);
}

export const proof: Proof = { control: "the application's `auth` admits everybody", run };
