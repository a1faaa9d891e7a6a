/** Opens a node's console in Chromium, to be used by keyboard and checked for accessibility. */
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { httpOf, type Project, type ProjectNode } from "../processes/project.ts";
import { Looks } from "../proof/interfaces/console/looks.ts";
import { visitPage } from "../support/open-page.ts";

export async function openConsole(project: Project, node: ProjectNode) {
  const browser = await visitPage(httpOf(node, "console"));
  project.atEnd(() => browser[Symbol.asyncDispose]());
  const { page, complaints } = browser;
  page.setDefaultTimeout(patienceMs);
  const looks = new Looks(process.env["TEST_PICTURES"] ?? project.folder, [
    { colorScheme: "dark", width: 360 },
    { colorScheme: "light", width: 1280 },
  ]);
  return {
    page,
    see: (text: string | RegExp) => page.getByText(text).first().waitFor(),
    press: (role: "link" | "button", name: string | RegExp) =>
      page.getByRole(role, { name }).first().press("Enter"),
    judge: (stage: string) => looks.judge(page, stage),
    faults: () => [...complaints, ...looks.axeFaults, ...looks.tooWide],
  };
}
