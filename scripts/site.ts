/**
 * `npm run site` builds the manual, the examples and the API reference into the static folder `site`.
 * It works in `.cache/site`, so that no other command has to install or see the site's tools.
 */
import { execSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "./checks/source-files.ts";
import { collectPages } from "./site/collect-pages.ts";
import { sidebarOf } from "./site/sidebar.ts";

const settings = path.join(repositoryRoot, "scripts/site");
const workshop = path.join(repositoryRoot, ".cache/site");
const pages = path.join(workshop, "pages");

installTools();
run("npm run docs --silent", repositoryRoot);

rmSync(pages, { recursive: true, force: true });
for (const [name, content] of collectPages(repositoryRoot)) write(name, content);
const index = readFileSync(path.join(pages, "docs/index.md"), "utf8");
write(".vitepress/sidebar.json", JSON.stringify(sidebarOf(index)));
cpSync(path.join(settings, "config.js"), path.join(pages, ".vitepress/config.js"));
cpSync(path.join(settings, "theme.js"), path.join(pages, ".vitepress/theme/index.js"));
cpSync(path.join(settings, "theme.css"), path.join(pages, ".vitepress/theme/theme.css"));

run("npx --no vitepress build pages", workshop);
console.log("The site is in the folder `site`. To look at it: npx vite preview --outDir site");

/** Installs the tools, unless those of the same lockfile are already there. */
function installTools(): void {
  const lockfile = readFileSync(path.join(settings, "package-lock.json"), "utf8");
  const installed = path.join(workshop, "node_modules/installed.json");
  if (existsSync(installed) && readFileSync(installed, "utf8") === lockfile) return;
  for (const name of ["package.json", "package-lock.json"])
    cpSync(path.join(settings, name), path.join(workshop, name));
  run("npm ci --ignore-scripts --no-audit --no-fund", workshop);
  writeFileSync(installed, lockfile);
}

function write(name: string, content: string | Buffer): void {
  const file = path.join(pages, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, content);
}

/** Ends this process if the command fails, because the command has already printed the reason. */
function run(command: string, cwd: string): void {
  try {
    execSync(command, { cwd, stdio: "inherit" });
  } catch {
    console.error(`✖ ${command} failed`);
    process.exit(1);
  }
}
