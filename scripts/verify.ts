/** `npm run verify` runs the checks that take too long for every change, or the parts that are named. */
import { runStages, type Stage } from "./checks/run-stages.ts";
import { repositoryRoot } from "./checks/source-files.ts";
import { listTestFiles } from "./testing/list-test-files.ts";

/** A test file of the tier belongs to the first part that has the beginning of its path. */
const testParts = Object.entries({
  tools: ["tools/", "types/", "support/", "model-checking/", "proof/repository/", "proof/prove."],
  bench: ["bench/"],
  failover: ["proof/failover/"],
  consistency: ["proof/consistency/"],
  features: ["proof/features/"],
  load: ["proof/load/"],
  interfaces: ["proof/interfaces/"],
  simulation: ["simulation/", "proof/simulated/"],
  processes: ["processes/", "cli/", "connectors/brokers/", "deploy/"],
  next: ["package/next/"],
  pages: ["package/", "browser/", "examples/"],
  endurance: [""],
});

const files = listTestFiles(repositoryRoot, "verify", []);
const parts: readonly Stage[] = [
  ...testParts.map(([name]) => {
    const own = files.filter((file) => partOf(file) === name);
    return { name, command: `node scripts/test.mjs --tier=verify ${own.join(" ")}` };
  }),
  { name: "mutants", command: "npm run mutants -- --starts 1 --record" },
];
const names = parts.map(({ name }) => name);
const words = process.argv.slice(2);

if (words.every((word) => names.includes(word))) {
  const chosen = parts.filter(({ name }) => words.length === 0 || words.includes(name));
  process.exitCode = await runStages(chosen, 1);
} else {
  console.log(`Usage: npm run verify -- [PART …]\n\nParts: ${names.join(", ")}`);
  process.exitCode = words.includes("--help") ? 0 : 2;
}

function partOf(file: string): string | undefined {
  const isIn = (start: string): boolean => file.startsWith(`test/${start}`);
  return testParts.find(([, starts]) => starts.some(isIn))?.[0];
}
