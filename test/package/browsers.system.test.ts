/**
 * The application that `docs/browsers.md` and `docs/react.md` show, as its users have it: its server is a process, its page
 * is bundled with the packed package, and runs in a real browser.
 */
import { spawn } from "node:child_process";
import path from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { visitPage } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";
import { compile } from "./install.ts";
import { Project } from "./project.ts";
import { placeOnFreePorts, writePage } from "./write-pages.ts";

test(
  "a React page shows a cart, what others add to it, a streamed answer, and that it is offline",
  requires("chromium"),
  async () => {
    const project = await Project.create();
    const place = await placeOnFreePorts();
    const folder = writePage(project, "docs/browsers.md", place);
    writePage(project, "docs/react.md", place);
    const modules = path.join(repositoryRoot, "node_modules");
    // The compiler checks only the components that a .ts file imports.
    project.write("pages/browsers", { "all.ts": 'import "./page.tsx";' });
    const types = { jsx: "react-jsx", lib: ["ES2023", "DOM", "DOM.Iterable"] };
    await compile(folder, types);
    await build({
      absWorkingDir: folder,
      entryPoints: ["page.tsx"],
      outdir: folder,
      bundle: true,
      format: "esm",
      jsx: "automatic",
      nodePaths: [modules],
      // The hooks and React DOM must share one React.
      alias: { react: path.join(modules, "react") },
      allowOverwrite: true,
      logLevel: "silent",
    });
    const server = spawn(process.execPath, ["server.js"], { cwd: folder, stdio: "inherit" });
    try {
      const url = `http://127.0.0.1:${place("8080")}`;
      const answers = async (): Promise<boolean> =>
        (await fetch(url).catch(() => undefined))?.ok === true;
      await until("the server answers", patienceMs, answers);
      await using open = await visitPage(url);
      const shown = async (text: string): Promise<void> => {
        await open.page.getByText(text).waitFor({ timeout: patienceMs });
      };
      await open.page.getByRole("button").click();
      await shown("1 × tea");
      await using other = await visitPage(url);
      await other.page.getByRole("button").click();
      await shown("2 × tea");
      const answer = Array.from({ length: 4_000 }, (_, index) => `${index + 1},`).join("");
      const reads = (text: string, buttonCount: number): Promise<void> =>
        until(`the answer reads ${text.slice(0, 20)}`, patienceMs, async () => {
          const [paragraph] = await other.page.locator("p").allTextContents();
          return paragraph === text && (await other.page.locator("button").count()) === buttonCount;
        });
      await other.page.goto(`${url}/?ask=wait`);
      await reads(answer, 1);
      await other.page.reload();
      await reads(answer, 1);
      await other.page.getByRole("button").click();
      await reads("(cancelled)", 0);
      await other.page.goto(`${url}/?ask=count`);
      await reads(answer, 0);
      server.kill("SIGKILL");
      await shown("Offline");
    } finally {
      server.kill("SIGKILL");
      project.remove();
    }
  },
);
