/**
 * `init --template react` from the packed package, run by its own scripts and used in Chromium.
 * `PICTURES=folder` keeps the screenshots.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { Looks } from "../proof/interfaces/console/looks.ts";
import { visitPage } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";
import { runNpm } from "../support/run-command.ts";
import { Project } from "./project.ts";
import { initTemplate, runScript, submit } from "./run-template.ts";

test("two users work in the tracker while a node is killed", requires("chromium"), async (t) => {
  const project = await Project.create();
  t.after(() => project.remove());
  const cwd = await initTemplate(project, "react");
  await runNpm(["run", "build"], { cwd });
  await using dev = runScript(["dev"], { cwd, secretsFile: ".env" });
  const url = await dev.printed(/Local: +(\S+)/);
  await dev.untilCopied();
  await using open = await visitPage(url);
  const ann = open.page;
  const bob = await ann.context().browser()!.newPage();
  await bob.goto(url);
  const looks = new Looks(process.env["PICTURES"] ?? project.folder, [
    { colorScheme: "dark", width: 380 },
    { colorScheme: "light", width: 1_200 },
  ]);

  for (const page of [ann, bob]) {
    page.setDefaultTimeout(patienceMs);
    await page.getByText("Create an account").click();
  }
  await submit(ann, { "Full name": "Ann Lee", Username: "?", Password: "short" });
  await ann.getByText("at least 10 characters").waitFor();
  assert.equal(await ann.locator("[aria-invalid=true]").count(), 2);
  await looks.judge(ann, "sign-up");
  await submit(ann, { Username: "ann", Password: "a long password" });
  await submit(bob, { "Full name": "Bob Okafor", Username: "bob", Password: "another password" });
  await bob.getByText("Hello, Bob").waitFor();
  await submit(ann, { "Team name": "Website" });
  await submit(ann, { "New member": "bob" });
  await bob.getByText("Website").waitFor();
  const team = `team/{${ann.url().split("/").at(-2)!}}`;
  await ann.getByText("New team").click();

  // Both lists get more than one page.
  const token = await bob.evaluate<string>("JSON.parse(localStorage['tracker-session']).token");
  for (let count = 1; count <= 22; count++)
    await dev.request(`fn/${team}/addIssue`, token, { title: `Task ${count}.` });
  for (let count = 1; count <= 11; count++)
    await dev.request(`fn/${team}/addComment`, token, { number: 22, text: `Note ${count}.` });
  for (const page of [ann, bob]) {
    for (const text of ["Website", "#22 ·"]) await page.getByText(text).click();
    for (const name of ["Comments", "Issues"])
      await page.getByRole("region", { name }).getByText("Show older").click();
    for (const text of ["Task 1.", "Note 1."]) await page.getByText(text).waitFor();
    await page.evaluate(recordChanges);
  }
  await bob.evaluate("scrollTo(0, 500)");
  const place = async () => (await bob.getByText("Task 12.").boundingBox())!.y;
  const placeBefore = await place();

  // The team's primary is frozen first, so that it dies with calls under way.
  await dev.untilCopied();
  const victim = await dev.primaryOf(team);
  await submit(ann, { "New issue": "Before the crash" });
  await bob.getByText("#23 ·").waitFor();
  process.kill(victim, "SIGSTOP");
  await submit(ann, { "New issue": "During the crash" });
  await bob.getByLabel("Status of Task 12.").selectOption("done");
  await submit(bob, { "New comment": "Still there?" });
  await ann.getByText("During the crash").waitFor();
  process.kill(victim, "SIGKILL");
  await ann.getByLabel("Status of Task 21.").selectOption("started");
  await submit(ann, { "New comment": "Yes, <b>all</b> of it." });
  await dev.printed(/(is back)/);
  await submit(ann, { "New issue": "After the crash" });
  for (const page of [ann, bob]) {
    for (const text of ["#25 ·", "13 comments", "Still there?", "<b>all</b>"])
      await page.getByText(text).waitFor();
    const changes = await page.evaluate<string[]>("changes.splice(0)");
    const isOwn = (change: string) => /^(Still|Task 12)/.test(change) === (page === bob);
    assert.deepEqual(withoutLapses(changes, isOwn).sort(), [
      "After the crash: absent → open",
      "Before the crash: absent → open",
      "During the crash: absent → open",
      "Still there?: absent → shown",
      "Task 12.: open → done",
      "Task 21.: open → started",
      "Yes, <b>all</b> of it.: absent → shown",
    ]);
  }
  const shift = (await place()) - placeBefore;
  await ann.evaluate("scrollTo(0, 0)");
  await looks.judge(ann, "comments");
  await ann.getByText("Close").click();
  await ann.getByLabel("Search").fill("CRASH, dur");
  await ann.getByText("After the crash").waitFor({ state: "detached" });
  assert.deepEqual(await ann.locator(".issues p").allTextContents(), ["During the crash"]);
  await ann.getByLabel("Search").clear();
  await ann.getByText("Task 21.").waitFor();
  await ann.getByRole("button", { name: "Done" }).click();
  await ann.getByText("Task 21.").waitFor({ state: "detached" });
  assert.deepEqual(await ann.locator(".issues p").allTextContents(), ["Task 12."]);
  await looks.judge(ann, "members");

  // The removal alone ends the list: nothing else is written.
  await ann.getByText("Remove").click();
  await bob.getByText("Website").first().waitFor({ state: "detached" });
  await bob.getByText("You are not a member").waitFor();
  assert.equal(await bob.locator("li").count(), 0);
  await looks.judge(bob, "removed");
  assert.ok(Math.abs(shift) < 2, `new rows moved what Bob was reading by ${shift} pixels`);
  assert.deepEqual([...looks.axeFaults, ...looks.tooWide], []);
  assert.deepEqual(
    open.complaints.filter((text) => !text.startsWith("WebSocket connection")),
    [],
  );

  await dev.pressCtrlC();
  await ann.getByText("Offline").waitFor();
  await assert.rejects(fetch(url));
});

/** Records every change of a row that the page ever shows. A double reads "open open". */
const recordChanges = `{
  const read = () => Map.groupBy(document.querySelectorAll("li"), (row) => row.querySelector("p").textContent);
  const describe = (row) => row.querySelector("select")?.value ?? "shown";
  const states = () => new Map([...read()].map(([text, rows]) => [text, rows.map(describe).join(" ")]));
  let before = states();
  window.changes = [];
  new MutationObserver(() => {
    const now = states();
    for (const text of new Set([...before.keys(), ...now.keys()])) {
      const [from, to] = [before, now].map((rows) => rows.get(text) ?? "absent");
      if (from !== to) changes.push(text + ": " + from + " → " + to);
    }
    before = now;
  }).observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
}`;

/**
 * A guess gives way after a second if its call may have had an effect. So in a slow takeover, a
 * user's own change may disappear once before it stays. This removes those two steps.
 */
function withoutLapses(changes: string[], isOwn: (change: string) => boolean): string[] {
  const rows = [...new Set(changes.map((change) => change.split(": ")[0]!))];
  return rows.flatMap((row) => {
    const steps = changes.filter((change) => change.startsWith(`${row}: `));
    return isOwn(row) && steps.length === 3 && steps[0] === steps[2] ? steps.slice(2) : steps;
  });
}
