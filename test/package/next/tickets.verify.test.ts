/**
 * `init --template next` from the packed package, used in Chromium: in development and built, with
 * each bundler. `PICTURES=folder` keeps the screenshots, and `MODES=dev-webpack,…` runs only those.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import type { BrowserContext, Page } from "playwright-core";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { nextTemplate } from "../../../src/cli/init/next-template.ts";
import { Looks } from "../../proof/interfaces/console/looks.ts";
import { visitPage } from "../../support/open-page.ts";
import { requires } from "../../support/requires.ts";
import { runNpm } from "../../support/run-command.ts";
import { Project } from "../project.ts";
import { initTemplate, runScript, submit } from "../run-template.ts";
import { keepNextLocal } from "./keep-local.ts";

type Shop = ReturnType<typeof runScript>;
type Site = { shop: Shop; baseURL: string; newVisitor: () => Promise<Page> };

/** Browsers log each attempt to reach a killed node, a refused form, and being offline. */
const expectedComplaint =
  /^WebSocket connection.* failed|status of (401|422)|ERR_INTERNET_DISCONNECTED/;

const allModes = ["built-turbopack", "dev-turbopack", "built-webpack", "dev-webpack"];
const modes = process.env["MODES"]?.split(",") ?? allModes;

let project: Project | undefined;
let installed: Promise<string> | undefined;
test.after(() => project?.remove());

for (const mode of modes) {
  test(`the ticket shop works as ${mode}`, requires("chromium"), async (t) => {
    const cwd = await freshProject();
    const [stage, bundler = ""] = mode.split("-");
    const flags = ["--", `--${bundler}`];
    if (stage === "built") await build(cwd, flags);
    const script = stage === "built" ? ["preview"] : ["dev", ...flags];
    const looks = looksOf(mode);
    const buyer = await withSite(cwd, script, (site) => useShop(site, looks));
    const endedMs = await withSite(cwd, script, (site) => revokeLogin(site, buyer, looks));
    t.diagnostic(`the revoked login ended after ${endedMs} ms`);
    assert.deepEqual([...looks.axeFaults, ...looks.tooWide], []);
    const settings = readFileSync(path.join(cwd, "tsconfig.json"), "utf8");
    assert.equal(settings, nextTemplate().files["tsconfig.json"], "Next.js has rewritten it");
  });
}

// This test comes last, because it changes the project.
test("without its shop, the template builds and signs users in", requires("chromium"), async () => {
  const cwd = await freshProject();
  await runNpm(["run", "remove-shop"], { cwd });
  for (const name of Object.keys(nextTemplate().files).concat("package.json")) {
    const file = path.join(cwd, name);
    if (existsSync(file)) assert.doesNotMatch(readFileSync(file, "utf8"), /shop|wallet/i, name);
  }
  assert.match(await runNpm(["test"], { cwd }), /pass 1\b/);
  await build(cwd, []);
  await withSite(cwd, ["preview"], async ({ newVisitor }) => {
    const page = await newVisitor();
    await visit(page, "/sign-in?new&next=//127.0.0.1:1");
    await submit(page, { Name: "ann", ...loginOf("ann") });
    await page.getByText("Your application starts").waitFor();
    await untilOnline(page);
    assert.equal(await page.locator(".user").innerText(), "ann");
    await looksOf("no-shop").judge(page, "home");
  });
});

/** Returns the folder of the template, which is installed once, without the data of earlier tests. */
async function freshProject(): Promise<string> {
  project ??= await Project.create();
  const cwd = await (installed ??= install(project));
  for (const name of ["data", ".next", ".env.local"])
    rmSync(path.join(cwd, name), { recursive: true, force: true });
  return cwd;
}

function looksOf(name: string): Looks {
  return new Looks(path.join(process.env["PICTURES"] ?? project!.folder, name), [
    { colorScheme: "dark", width: 380 },
    { colorScheme: "light", width: 1_200 },
  ]);
}

async function install(from: Project): Promise<string> {
  const cwd = await initTemplate(from, "next");
  await keepNextLocal(cwd);
  return cwd;
}

/** A build needs no secrets and no nodes, but the built functions refuse to run without secrets. */
async function build(cwd: string, flags: string[]): Promise<void> {
  await runNpm(["run", "build", ...flags], { cwd });
  await assert.rejects(runNpm(["run", "node", "--", "--port", "0"], { cwd }), /set TOKEN_SECRET/);
}

/** Starts the nodes and the pages, lets visitors use them, and stops everything with Ctrl-C. */
async function withSite<T>(cwd: string, script: string[], use: (site: Site) => Promise<T>) {
  await using shop = runScript(script, { cwd, secretsFile: ".env.local" });
  try {
    const baseURL = await shop.printed(/Local: +(http:\/\/127\.0\.0\.1:\d+)/);
    await shop.untilCopied();
    await using open = await visitPage("about:blank");
    const complaints: string[] = [];
    let visitorCount = 0;
    async function newVisitor(): Promise<Page> {
      // Better Auth limits the attempts of each address, so each visitor has one.
      const extraHTTPHeaders = { "x-forwarded-for": `192.0.2.${++visitorCount}` };
      const browser = open.page.context().browser()!;
      const context = await browser.newContext({ baseURL, extraHTTPHeaders });
      await observe(context, complaints);
      return context.newPage();
    }
    const result = await use({ shop, baseURL, newVisitor });
    assert.deepEqual(
      complaints.filter((text) => !expectedComplaint.test(text)),
      [],
    );
    await shop.pressCtrlC();
    await assert.rejects(fetch(baseURL));
    return result;
  } catch (error) {
    console.error(shop.output());
    throw error;
  }
}

/** This also has `next dev` compile each route, which could otherwise reload the open pages. */
async function checkRoutes(baseURL: string): Promise<void> {
  for (const [route, content] of Object.entries({
    "/": /<h2>Swan Lake</,
    "/shows/jazz": /aria-label="C3, free"/,
    "/shows/none": /There is no such page/,
    "/wallet": /<h1>Sign in</,
    "/account": /<h1>Sign in</,
    "/icon.svg": /<svg/,
    "/api/token": /^null$/,
    "/api/auth/get-session": /^null$/,
  }))
    assert.match(await (await fetch(baseURL + route)).text(), content);
}

/** Returns the name of the user who has bought a seat. */
async function useShop({ shop, baseURL, newVisitor }: Site, looks: Looks): Promise<string> {
  await checkRoutes(baseURL);
  const [guest, ann, bob] = [await newVisitor(), await newVisitor(), await newVisitor()];
  await browse(guest, looks);
  await signUp(ann, "ann");
  await signUp(bob, "bob", looks);
  const [winner, loser] = await compete(shop, [ann, bob], looks);
  await guest.getByText("39 left").waitFor();
  await guest.close();
  await give(winner, loser, looks);
  await changeUser(winner);

  await loser.context().setOffline(true);
  await loser.getByText("Offline").waitFor();
  await loser.getByText("You have $107").waitFor();
  assert.ok(await loser.getByRole("button", { name: "Send" }).isDisabled());
  await looks.judge(loser, "offline");
  await loser.context().setOffline(false);
  await untilOnline(loser);
  return winner === ann ? "ann" : "bob";
}

/**
 * After a restart, the buyer signs in with two browsers, and one revokes the login of the other.
 * Returns the time until the revoked page, which nobody touches, has left the wallet.
 */
async function revokeLogin(site: Site, buyer: string, looks: Looks): Promise<number> {
  await checkRoutes(site.baseURL);
  const [laptop, phone] = [await site.newVisitor(), await site.newVisitor()];
  await visit(phone, "/account");
  await submit(phone, { ...loginOf(buyer), Password: "a wrong password" });
  await phone.getByText("Invalid email or password").waitFor();
  await looks.judge(phone, "wrong-password");
  await submit(phone, loginOf(buyer));
  await phone.getByText(`${buyer}@example.org`).waitFor();
  await untilOnline(phone);

  await visit(laptop, "/wallet");
  await submit(laptop, loginOf(buyer));
  for (const text of ["You have $62", "C4 · $32"]) await laptop.getByText(text).waitFor();
  await untilOnline(laptop);
  await looks.judge(laptop, "after-restart");
  const token = (await (await laptop.request.get("/api/token")).json()) as string;
  const useToken = () => site.shop.request("fn/show/jazz/hold", token, "A1");
  await useToken();

  await phone.getByText("Sign out everywhere else").click();
  await phone.getByText("end within a minute").waitFor();
  const revokedAt = Date.now();
  await looks.judge(phone, "account");
  await laptop.getByLabel("Password").waitFor();
  const endedMs = Date.now() - revokedAt;
  await looks.judge(laptop, "revoked");
  await until("a copy of the token is refused too", patienceMs, async () => {
    await pause(1_000);
    return (await useToken().then(() => "", String)).includes("unauthenticated");
  });
  assert.match(await visit(phone, "/wallet"), />You have \$62</);
  return endedMs;
}

/** A signed-out visitor's list is never empty or offline, from the HTML to a search's result. */
async function browse(guest: Page, looks: Looks): Promise<void> {
  await visit(guest, "/");
  await looks.judge(guest, "shows");
  await guest.getByRole("searchbox").fill("cafe moli");
  await guest.getByText("Swan Lake").waitFor({ state: "detached" });
  assert.deepEqual(await statesOf(guest), ["What’s on, 6 shown", "What’s on, 1 shown"]);
  await guest.getByRole("searchbox").fill("opera");
  await guest.getByText("No shows found").waitFor();
  await guest.getByRole("searchbox").fill("jazz");
}

function loginOf(name: string): Record<string, string> {
  return { "E-mail": `${name}@example.org`, Password: `the password of ${name}` };
}

/** Ends on the page of a show. With `looks`, Ann's address is tried first. */
async function signUp(page: Page, name: string, looks?: Looks): Promise<void> {
  await visit(page, "/sign-in?next=/shows/jazz");
  await page.getByText("Create an account").click();
  if (looks) {
    await submit(page, { Name: name, ...loginOf("ann") });
    await page.getByText("User already exists").waitFor();
    await looks.judge(page, "sign-up");
  }
  await submit(page, { Name: name, ...loginOf(name) });
  await page.getByText("Your seats").waitFor();
  await untilOnline(page);
  assert.equal(await page.locator(".user").innerText(), name);
  assert.doesNotMatch(await page.evaluate<string>("document.cookie"), /session/);
  assert.doesNotMatch((await statesOf(page)).join(), /Offline/);
}

/** Returns the page of the user who got the seat and has paid for it, and then the other. */
async function compete(shop: Shop, [ann, bob]: [Page, Page], looks: Looks): Promise<[Page, Page]> {
  await crashDuring(shop, () =>
    Promise.all([ann, bob].map((page) => page.getByLabel("C4,").press("Enter"))),
  );
  await ann.getByLabel(/C4, (held|taken)/).waitFor();
  const [winner, loser] = (await ann.getByLabel("C4, held").count()) ? [ann, bob] : [bob, ann];
  await loser.getByText("Seat C4 is taken.", { exact: true }).waitFor();
  await winner.getByText("Pay $32").waitFor();
  await looks.judge(winner, "held");
  await looks.judge(loser, "refused");
  await crashDuring(shop, () => winner.getByText("Pay $32").click());
  await winner.getByLabel("C4, yours").waitFor();
  await loser.getByLabel("C4, taken").waitFor();
  return [winner, loser];
}

/** The show's primary is frozen first, so that it dies with the calls of `act` under way. */
async function crashDuring(shop: Shop, act: () => Promise<unknown>): Promise<void> {
  const victim = await shop.primaryOf("show/jazz");
  const printedCount = shop.output().length;
  process.kill(victim, "SIGSTOP");
  await act();
  process.kill(victim, "SIGKILL");
  await shop.printed(new RegExp(`^[^]{${printedCount},}(is back)`));
  await shop.untilCopied();
}

/** The winner has paid once, and consoles the loser through a server action. */
async function give(winner: Page, loser: Page, looks: Looks): Promise<void> {
  await winner.getByText("See your tickets").click();
  await winner.locator(".ticket").waitFor();
  assert.match(await visit(winner, "/wallet"), />You have \$68</);
  assert.match(await visit(loser, "/wallet"), />You have \$100</);
  const name = await loser.locator(".user").innerText();
  await submit(winner, { "Friend’s e-mail": "nobody@example.org", Dollars: "69" });
  await winner.getByText("Nobody has signed up as").waitFor();
  await submit(winner, { "Friend’s e-mail": `${name}@example.org` });
  await winner.getByText("You have only $68.", { exact: true }).waitFor();
  await submit(winner, { Dollars: "7" });
  for (const text of ["Sent $7", "You have $61"]) await winner.getByText(text).waitFor();
  await loser.getByText("You have $107").waitFor();
  assert.deepEqual(await statesOf(loser), [`${name}, You have $100`, `${name}, You have $107`]);
  await looks.judge(winner, "wallet");
}

/** Cy signs up and out in another tab. The first tab follows, and shows one user at a time. */
async function changeUser(first: Page): Promise<void> {
  const name = await first.locator(".user").innerText();
  await visit(first, "/wallet");
  const second = await first.context().newPage();
  await signUp(second, "cy");
  await second.getByLabel("C4, taken").waitFor();
  await first.getByText("cy", { exact: true }).waitFor();
  await submit(first, { "Friend’s e-mail": `${name}@example.org`, Dollars: "1" });
  await first.getByText("You have $99").waitFor();
  // The tab may drop the former user's data before it has the next one's.
  assert.deepEqual(
    (await statesOf(first)).filter((state) => state !== name),
    [`${name}, You have $61, 1 shown`, "cy, You have $100", "cy, You have $99"],
  );
  await visit(second, "/account");
  await second.getByText("Sign out", { exact: true }).click();
  await first.getByLabel("Password").waitFor();
  await first.context().close();
}

/** Records each state of a page: its warning, user, heading, errors, and how many shows or tickets. */
const recordStates = `{
  window.states = [];
  const record = () => {
    if (document.readyState === "loading") return;
    const texts = [...document.querySelectorAll(".connection, .user, h1, main [role=alert]")];
    const count = document.querySelectorAll(".shows li, .ticket").length;
    const parts = [...texts.map((each) => each.textContent), count && count + " shown"];
    const state = parts.filter(Boolean).join(", ");
    if (state !== states.at(-1)) states.push(state);
  };
  document.addEventListener("readystatechange", record);
  new MutationObserver(record).observe(document, { subtree: true, childList: true, characterData: true });
}`;

async function observe(context: BrowserContext, complaints: string[]): Promise<void> {
  context.setDefaultTimeout(patienceMs);
  context.on("weberror", (thrown) => complaints.push(String(thrown.error())));
  context.on("console", (message) => {
    if (message.type() === "error") complaints.push(message.text());
  });
  await context.addInitScript(recordStates);
}

function statesOf(page: Page): Promise<string[]> {
  return page.evaluate("states");
}

/** Loads a page, waits until it is live, and returns the HTML that the server has sent. */
async function visit(page: Page, route: string): Promise<string> {
  const html = await (await page.goto(route))!.text();
  await untilOnline(page);
  return html;
}

function untilOnline(page: Page): Promise<void> {
  return page.locator("[data-status=online]").waitFor({ state: "attached" });
}
