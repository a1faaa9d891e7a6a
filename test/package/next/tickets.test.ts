/**
 * `init --template next` from the packed package, used in Chromium: in development and built, with
 * each bundler. `PICTURES=folder` keeps the screenshots, and `MODES=dev-webpack,…` runs only those.
 */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { BrowserContext, Page } from "playwright-core";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { nextTemplate } from "../../../src/cli/init/next-template.ts";
import { Looks } from "../../proof/interfaces/console/looks.ts";
import { visitPage } from "../../support/open-page.ts";
import { requires } from "../../support/requires.ts";
import { runNpm } from "../../support/run-command.ts";
import { Project } from "../project.ts";
import { initTemplate, runScript, submit } from "../run-template.ts";
import { keepNextLocal } from "./keep-local.ts";

type Shop = ReturnType<typeof runScript>;

const allModes = ["built-turbopack", "dev-turbopack", "built-webpack", "dev-webpack"];
const modes = process.env["MODES"]?.split(",") ?? allModes;

let project: Project | undefined;
let installed: Promise<string> | undefined;
test.after(() => project?.remove());

for (const mode of modes) {
  test(`the ticket shop works as ${mode}`, requires("chromium"), async () => {
    project ??= await Project.create();
    const cwd = await (installed ??= install(project));
    for (const name of ["data", ".next", ".env.local"])
      rmSync(path.join(cwd, name), { recursive: true, force: true });
    const [stage, bundler = ""] = mode.split("-");
    const flags = ["--", `--${bundler}`];
    if (stage === "built") await build(cwd, flags);
    const script = stage === "built" ? ["preview"] : ["dev", ...flags];
    await using shop = runScript(script, { cwd, secretsFile: ".env.local" });
    await useShop(shop, path.join(process.env["PICTURES"] ?? project.folder, mode)).catch(
      (error: unknown) => {
        console.error(shop.output());
        throw error;
      },
    );
    const settings = readFileSync(path.join(cwd, "tsconfig.json"), "utf8");
    assert.equal(settings, nextTemplate().files["tsconfig.json"], "Next.js has rewritten it");
  });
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

async function useShop(shop: Shop, pictures: string): Promise<void> {
  const baseURL = await shop.printed(/Local: +(http:\/\/127\.0\.0\.1:\d+)/);
  await shop.untilCopied();
  // This also has `next dev` compile each route, which could otherwise reload the open pages.
  for (const [route, content] of Object.entries({
    "/": /<h2>Swan Lake</,
    "/shows/jazz": /aria-label="C4, free"/,
    "/shows/none": /Nothing is playing/,
    "/wallet": /<h1>Sign in</,
    "/icon.svg": /<svg/,
    "/api/token": /^null$/,
  }))
    assert.match(await (await fetch(baseURL + route)).text(), content);

  await using open = await visitPage("about:blank");
  const complaints: string[] = [];
  async function newVisitor(): Promise<Page> {
    const context = await open.page.context().browser()!.newContext({ baseURL });
    await observe(context, complaints);
    return context.newPage();
  }
  const looks = new Looks(pictures, [
    { colorScheme: "dark", width: 380 },
    { colorScheme: "light", width: 1_200 },
  ]);
  const [guest, ann, bob] = [await newVisitor(), await newVisitor(), await newVisitor()];
  await browse(guest, looks);
  await signIn(ann, "ann", looks);
  await signIn(bob, "böb");
  const [winner, loser] = await compete(shop, [ann, bob], looks);
  await guest.getByText("39 left").waitFor();
  await guest.close();
  await give(winner, loser, looks);
  await changeUser(winner);

  // Browsers log each attempt to reach a node that was killed.
  assert.deepEqual(
    complaints.filter((text) => !/^WebSocket connection.* failed/.test(text)),
    [],
  );
  await loser.context().setOffline(true);
  await loser.getByText("Offline").waitFor();
  await loser.getByText("You have $107").waitFor();
  assert.ok(await loser.getByRole("button", { name: "Send" }).isDisabled());
  await looks.judge(loser, "offline");
  await loser.context().setOffline(false);
  await untilOnline(loser);
  assert.deepEqual([...looks.axeFaults, ...looks.tooWide], []);

  await shop.pressCtrlC();
  await assert.rejects(fetch(baseURL));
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

/** Ends on the page of a show. With `looks`, a wrong name is tried first. */
async function signIn(page: Page, name: string, looks?: Looks): Promise<void> {
  await visit(page, "/sign-in?show=jazz");
  if (looks) {
    await submit(page, { "Your name": "(operator)" });
    await page.getByText("up to 20 letters").waitFor();
    await looks.judge(page, "sign-in");
  }
  await submit(page, { "Your name": name });
  for (const text of [`${name}’s wallet`, "Your seats"]) await page.getByText(text).waitFor();
  await untilOnline(page);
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
  const title = await loser.locator(".user").innerText();
  await submit(winner, { "Friend’s name": title.split("’")[0]!, Dollars: "69" });
  await winner.getByText("You have only $68.", { exact: true }).waitFor();
  await submit(winner, { Dollars: "7" });
  for (const text of ["Sent $7", "You have $61"]) await winner.getByText(text).waitFor();
  await loser.getByText("You have $107").waitFor();
  assert.deepEqual(await statesOf(loser), [`${title}, You have $100`, `${title}, You have $107`]);
  await looks.judge(winner, "wallet");
}

/** Cy signs in and out in another tab. The first tab follows, and shows one user at a time. */
async function changeUser(first: Page): Promise<void> {
  const title = await first.locator(".user").innerText();
  await visit(first, "/wallet");
  const second = await first.context().newPage();
  await signIn(second, "cy");
  await second.getByLabel("C4, taken").waitFor();
  await first.getByText("cy’s wallet").waitFor();
  await submit(first, { "Friend’s name": title.split("’")[0]!, Dollars: "1" });
  await first.getByText("You have $99").waitFor();
  // The tab may drop the former user's data before it has the next one's.
  assert.deepEqual(
    (await statesOf(first)).filter((state) => state !== title),
    [`${title}, You have $61, 1 shown`, "cy’s wallet, You have $100", "cy’s wallet, You have $99"],
  );
  await second.getByText("Sign out").click();
  await first.getByLabel("Your name").waitFor();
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
