/** Compares the lengths of the two stores, each with its schema. Prettier formats both. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { judgeWorst, type JudgedTarget } from "../../lib/verdicts.ts";
import { realworldBench } from "./bench.ts";

const measures = {
  lines: (lines: string[]) => lines.length,
  "characters without spaces": (lines: string[]) => lines.join("").replaceAll(" ", "").length,
};

export function countStoreLines(): JudgedTarget[] {
  const own = ["examples/realworld/functions.ts", "examples/realworld/store.ts"].flatMap(codeOf);
  const sql = codeOf("bench/cluster/realworld/sql-store.ts");
  return Object.entries(measures).map(([unit, count]) => {
    const says = `length of the store in ${unit}, beside ${count(sql)} with SQL`;
    return judgeWorst({ name: realworldBench.name, says, limit: count(sql) - 1 }, [count(own)]);
  });
}

/** Returns the lines that are neither blank nor comments. */
function codeOf(file: string): string[] {
  const lines = readFileSync(path.join(repositoryRoot, file), "utf8").split("\n");
  return lines.filter((line) => !/^\s*($|\/\/|\/?\*)/.test(line));
}
