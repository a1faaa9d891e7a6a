/** Saves the measurements of `npm run bench -- --publish`, and writes their figures into the docs. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { format, resolveConfig } from "prettier";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import type { Report } from "../lib/report.ts";
import { runOfReport, withFigures } from "./figures.ts";

export const pages = ["README.md", "docs/performance.md"];

/** The figures of a smoke run mean nothing, so they go to copies of the pages. */
export async function publish(
  report: Report,
  { smoke }: { readonly smoke: boolean },
): Promise<void> {
  const root = smoke ? path.join(repositoryRoot, ".cache", "smoke") : repositoryRoot;
  const results = `${runOfReport(report)}.json`;
  await write(path.join(root, "bench/results", results), JSON.stringify(report));
  for (const page of pages) {
    const text = readFileSync(path.join(repositoryRoot, page), "utf8");
    await write(path.join(root, page), withFigures(text, report));
  }
}

async function write(filepath: string, text: string): Promise<void> {
  mkdirSync(path.dirname(filepath), { recursive: true });
  writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
  console.error(`Wrote ${path.relative(repositoryRoot, filepath)}`);
}
