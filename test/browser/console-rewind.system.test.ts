/** An operator rewinds a key. `TEST_PICTURES=FOLDER` keeps a screenshot of every stage. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startSavedShop } from "../cli/saved-shop.ts";
import { requires } from "../support/requires.ts";
import { openConsole } from "./open-console.ts";

test(
  "the console compares a key with its past, and rewinds it",
  requires("chromium"),
  async (t) => {
    const { project, node, add } = await startSavedShop(t);
    const then = await add("<img src=x> tea");
    await add("milk");
    const { page, see, press, judge, faults } = await openConsole(project, node);
    await see("newest instant");
    await judge("rewind-1-overview");

    await press("link", "State");
    await press("link", "alice");
    const cells = page.getByRole("group", { name: "Changes since then" }).locator("td");
    await press("button", "Previous change");
    await see("No differences.");
    await press("button", "Previous change");
    await cells.first().waitFor();
    await judge("rewind-2-previous-change");
    await press("button", "Previous change");
    await see("No earlier change is kept");

    const local = await page.evaluate((at) => new Date(at).toLocaleString("sv-SE"), then);
    // The field leaves out seconds that are zero.
    await page.getByLabel("Local time").fill(local.replace(" ", "T").replace(/:00$/, ""));
    await press("button", "Compare");
    await page.getByText("No earlier change is kept").waitFor({ state: "detached" });
    await cells.first().waitFor();
    const differences = ["count", "1", "2", "note", '"<img src=x> tea"', '"milk"'];
    assert.deepEqual(await cells.allTextContents(), differences);
    await judge("rewind-2-differences");

    const questions: string[] = [];
    page.on("dialog", (dialog) => {
      questions.push(dialog.message());
      void dialog.accept();
    });
    await press("button", /^Rewind to/);
    await see("To undo this, rewind to");
    await see("No differences.");
    assert.match(questions.join(), /^This replaces the state of cart\/alice/);
    await judge("rewind-3-rewound");
    assert.deepEqual(faults(), []);
  },
);
