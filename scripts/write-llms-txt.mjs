/** Writes `llms.txt` (https://llmstxt.org) for coding tools: the manual's index, with links from the package's root. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

const { description } = JSON.parse(readFileSync("package.json", "utf8"));
const index = readFileSync("docs/README.md", "utf8");
const sections = index
  .slice(index.indexOf("## "))
  .replaceAll(/(?<=\]\()[^):]+(?=\))/g, (target) => path.posix.join("docs", target));

writeFileSync("llms.txt", `# Latticework\n\n> ${description}\n\n${sections}`);
