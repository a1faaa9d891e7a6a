/**
 * `console`: every page in Chromium, against processes under load of which one is killed. Pages are
 * reached and used by the keyboard. Then people with fewer grants look for a state that is not theirs,
 * on the pages and at the addresses behind them. What a page never shows ends the proof with an error.
 *
 * Control: `auth` gives all grants to everybody whom it knows.
 */
import { rmSync } from "node:fs";
import path from "node:path";
import type { Locator, Page } from "playwright-core";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { needsBuild } from "../../../scripts/launch/staleness.mjs";
import { visitPage } from "../../support/open-page.ts";
import { runNpm } from "../../support/run-command.ts";
import { openShop, type Shop } from "./console/cluster.ts";
import { Looks, type Look } from "./console/looks.ts";
import { atMost, exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";

const allLooks: readonly Look[] = [
  { colorScheme: "dark", width: targets.console.width },
  { colorScheme: "light", width: 1280 },
  { colorScheme: "light", width: targets.console.width },
  { colorScheme: "dark", width: 1280 },
];
/** Would become an element if a page took it for HTML. */
const inCart = "<img src=x>saffron";
const inWallet = "card-4929";
/** What tells of other people's carts: their contents, and their keys. */
const ofCarts = /saffron|user-\d/;
const tabsMax = 200;
const loadedBytes = `[...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")]
  .filter(({ initiatorType }) => initiatorType !== "fetch")
  .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`;

/** Only a full run has screenshots. They are for people, and Chromium on a busy machine may never finish one. */
function screenshotFolder(): string {
  const folder = path.join(repositoryRoot, ".cache", "console");
  rmSync(folder, { recursive: true, force: true });
  return folder;
}

async function run({ control, smoke, say }: ProofOptions): Promise<Verdict> {
  if (needsBuild(repositoryRoot)) await runNpm(["run", "prepare"], { cwd: repositoryRoot });
  const folder = smoke || control ? undefined : screenshotFolder();
  const looks = new Looks(folder, control ? [] : allLooks.slice(0, smoke ? 2 : undefined));
  await using shop = await openShop({
    nodes: smoke ? 3 : 5,
    customers: smoke ? 2 : 16,
    grantsAll: control,
  });
  await using browser = await visitPage("about:blank");
  const { page, complaints } = browser;
  page.setDefaultTimeout(patienceMs);
  const urls: string[] = [];
  page.on("request", (request) => urls.push(request.url()));

  await page.goto(`${shop.origin}/console`);
  await page.getByLabel("Token").waitFor();
  const bytes = await page.evaluate<number>(loadedBytes);
  await looks.judge(page, "sign-in");
  await signIn(page, "operator");
  await page.getByText(`${shop.nodes.length} nodes are alive`).waitFor();
  await page.getByText("Nothing is deployed yet").waitFor();
  say("the cluster is healthy; killing node-2, and visiting every page");
  shop.nodes[1]!.signal("SIGKILL");
  await page.getByText("node-2 is dead").waitFor();
  for (const [title, use] of Object.entries(uses)) {
    await press(page, page.getByRole("navigation").getByRole("link", { name: title }));
    await page.locator("h1:focus", { hasText: title }).waitFor();
    await use(page, shop);
    await looks.judge(page, title.toLowerCase());
    say(title);
  }
  const errors = complaints.slice();

  say("looking for what is not one's own");
  await shop.client.get("wallet", "bob").keep(inWallet);
  const leaks: string[] = [];
  let ownCount = 0;
  for (const who of ["observer", "alice", "operator"]) {
    await press(page, page.getByRole("button", { name: "Sign out" }));
    await signIn(page, who);
    for (const [where, text] of await allSeenBy(page, shop, who)) {
      if (who === "operator" && ofCarts.test(text)) ownCount += 1;
      if (who !== "operator" && (text.includes(inWallet) || ofCarts.test(text)))
        leaks.push(`${who}: ${where}`);
    }
    if (who === "alice") await looks.judge(page, "refused");
  }
  // The browser itself logs each refusal.
  errors.push(...complaints.slice(errors.length).filter((text) => !text.includes("status of 403")));

  say("draining node-3, and killing the node that serves the console");
  await page.goto(`${shop.origin}/console#nodes`);
  page.once("dialog", (dialog) => void dialog.accept());
  await press(page, page.getByRole("button", { name: "Drain node-3" }));
  await page
    .getByRole("row", { name: /^node-3/ })
    .first()
    .waitFor({ state: "detached" });
  const drained = await shop.nodes[2]!.ended;
  shop.nodes[0]!.signal("SIGKILL");
  await page.getByText("The data shown may be out of date.").waitFor();
  await looks.judge(page, "lost");

  for (const found of [...errors, ...looks.axeFaults, ...looks.tooWide, ...leaks]) say(found);
  return {
    figures: [
      atMost("loaded, compressed", bytes, targets.console.gzipBytesMax, "bytes"),
      none(
        "requests to other hosts",
        urls.filter((url) => !url.startsWith(`${shop.origin}/`)).length,
      ),
      none("errors in the browser's console", errors.length),
      none("faults that axe finds, of any weight", looks.axeFaults.length),
      none("pages wider than their window", looks.tooWide.length),
      none("pictures without a table", looks.bareCount),
      none("places that show a state or key without the grant", leaks.length),
      exactly("exit code of the drained node", drained.how, 0),
    ],
    counts: {
      ...shop.counts,
      screenshots: looks.shotCount,
      "places that show them with the grant": ownCount,
    },
    provedNothing: ownCount === 0 ? "not even the operator saw a state" : undefined,
    records: [folder].filter((one) => one !== undefined),
  };
}

/** What somebody does on each page, and has to see there. */
const uses: Readonly<Record<string, (page: Page, shop: Shop) => Promise<void>>> = {
  Nodes: async (page) => {
    await row(page, "Nodes", /^node-2 dead/);
    await row(page, "Memory and disk", /^node-1 \d/);
    await row(page, "Round trips", /^node-1 – [\d.]+/);
  },
  Timeline: async (page) => {
    await row(page, "Events", /node-2 was declared dead/);
    await row(page, "Events", /node-3 became primary for \d+ partitions/);
  },
  Functions: async (page) => {
    await row(page, "Functions", /^cart [1-9]/);
    await row(page, "Busiest keys", /^user-1 /);
  },
  Slow: (page) => page.getByText("the last 10 minutes").waitFor(),
  Usage: (page) => row(page, "Usage", /^cart operator [1-9]/),
  Failures: (page) => row(page, "Failed calls by handler", /^wallet keep [1-9]/),
  Ring: async (page) => {
    await row(page, "Busiest partitions", /node-\d/);
    await type(page, "Key", "alice\n");
    await page.getByText(/cart\/alice → partition \d+ → primary node-[^2]/).waitFor();
  },
  Playground: async (page, { client }) => {
    await type(page, "Key", "bob");
    await press(page, page.getByRole("button", { name: "Watch the state" }));
    await page.getByText("No changes since you started watching.").waitFor();
    await type(page, "sku", inCart);
    await type(page, "quantity", "3\n");
    await page.getByRole("status").getByText("count: 3").waitFor();
    await row(page, "Changes", /count 0 3$/);
    await client.get("cart", "bob").add({ sku: "tea", quantity: 2 });
    await row(page, "Changes", /count 3 5$/);
  },
  Search: async (page) => {
    await type(page, "Conditions", '{"count":{"gte":1}}');
    await type(page, "Group by", "last\n");
    await row(page, "Total", /^tea [1-9]/);
    await row(page, "Matches", /^bob tea 5$/);
  },
  State: async (page, { client }) => {
    await press(page, page.getByRole("link", { name: "bob" }));
    await page.getByText(`${inCart}: 3`, { exact: true }).waitFor();
    await client.get("cart", "bob").add({ sku: "tea", quantity: 4 });
    await row(page, "Changes", /items\.tea 2 6$/);
    await row(page, "Copies", /copy no \d/);
  },
  Doctor: (page) => page.getByText("npx latticework forget node-2").waitFor(),
  Overview: async (page) => {
    await row(page, "Calls per second", /^all [1-9]/);
    await row(page, "Milliseconds per call", /^p99 \d/);
  },
};

/** The texts of all pages and addresses that could tell of Bob's cart or wallet. */
async function allSeenBy(page: Page, { origin }: Shop, who: string): Promise<Map<string, string>> {
  const seen = new Map<string, string>();
  const states = ["cart", "wallet&key=bob", "cart&key=bob"].map((rest) => `state?function=${rest}`);
  for (const place of [
    "functions?function=cart",
    "search?function=cart",
    "failures",
    "timeline",
    ...states,
  ]) {
    await page.goto(`${origin}/console#${place}`);
    await page.reload();
    await page.getByRole("navigation").waitFor();
    await page.locator("[aria-busy]").first().waitFor({ state: "detached" });
    seen.set(place, await page.content());
  }
  const views = ["overview", "nodes", "ring", "timeline", "top", "doctor", "stats?keys=100"];
  const ofKeys = ["copies", "inspect"].flatMap((view) => [
    `${view}/cart/bob`,
    `${view}/wallet/bob`,
  ]);
  const admin = [...views, "usage", "slow", "failures", "failed", ...ofKeys].map(
    (view) => `admin/${view}`,
  );
  for (const address of [...admin, "fn/cart", "fn/cart:find", "fn/cart/bob", "fn/wallet/bob"]) {
    const answer = await fetch(`${origin}/${address}`, {
      headers: { authorization: `Bearer ${who}` },
    });
    seen.set(address, await answer.text());
  }
  return seen;
}

async function signIn(page: Page, token: string): Promise<void> {
  await type(page, "Token", `${token}\n`);
  await page.getByRole("button", { name: "Sign out" }).waitFor();
}

function row(page: Page, table: string, name: RegExp): Promise<void> {
  return page.getByRole("group", { name: table }).getByRole("row", { name }).first().waitFor();
}

async function press(page: Page, target: Locator): Promise<void> {
  await tabTo(page, target);
  await page.keyboard.press("Enter");
}

async function type(page: Page, label: string, text: string): Promise<void> {
  await tabTo(page, page.getByLabel(label, { exact: true }));
  await page.keyboard.type(text);
}

async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let tabs = 0; (await target.and(page.locator(":focus")).count()) === 0; tabs += 1) {
    if (tabs === tabsMax) throw new Error(`the keyboard does not reach ${target.toString()}`);
    await page.keyboard.press("Tab");
  }
}

export const proof: Proof = { control: "`auth` gives all grants to everybody whom it knows", run };
