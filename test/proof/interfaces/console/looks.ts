/** Judges how a page of the console looks, and may keep a screenshot of it. */
import path from "node:path";
import axe from "axe-core";
import type { Page } from "playwright-core";

export interface Look {
  readonly colorScheme: "light" | "dark";
  readonly width: number;
}

const picturesWithoutTable = `[...document.querySelectorAll("[role=img]")].filter((picture) => {
  const card = picture.closest(".card");
  return !card.querySelector("table") && !card.nextElementSibling?.querySelector("table");
}).length`;

export class Looks {
  readonly axeFaults: string[] = [];
  readonly tooWide: string[] = [];
  bareCount = 0;
  shotCount = 0;
  readonly #folder: string | undefined;
  readonly #looks: readonly Look[];

  /** @param folder takes the screenshots. Without it there are none */
  constructor(folder: string | undefined, looks: readonly Look[]) {
    this.#folder = folder;
    this.#looks = looks;
  }

  async judge(page: Page, name: string): Promise<void> {
    await page.locator("[aria-busy]").first().waitFor({ state: "detached" });
    if (await page.evaluate("typeof axe === 'undefined'")) await page.evaluate(axe.source);
    this.bareCount += await page.evaluate<number>(picturesWithoutTable);
    for (const { colorScheme, width } of this.#looks) {
      const title = `${name}-${colorScheme}-${width}`;
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 800 });
      const faults = await page.evaluate<axe.Result[]>(
        "axe.run({ resultTypes: ['violations'] }).then(({ violations }) => violations)",
      );
      this.axeFaults.push(...faults.map(({ id, nodes }) => `${title}: ${id} ${nodes[0]!.html}`));
      if (await page.evaluate(`document.documentElement.scrollWidth > ${width}`))
        this.tooWide.push(title);
      if (this.#folder === undefined) continue;
      const file = path.join(this.#folder, `${title}.png`);
      await page.screenshot({ path: file, fullPage: true, caret: "initial" });
      this.shotCount += 1;
    }
  }
}
