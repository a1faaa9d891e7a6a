/** The specification of the replication protocol has every rule that the code cites, and every mutant. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot, sourceFiles } from "../../scripts/checks/source-files.ts";
import { mutants as diskMutants } from "../model-checking/disks/rules.ts";
import { leaseModel } from "../model-checking/leases/model.ts";
import { tailModel } from "../model-checking/tails/model.ts";
import { mutants as otherMutants } from "../model-checking/replication/rules.ts";

const mutants = { ...otherMutants, ...diskMutants, ...leaseModel.mutants, ...tailModel.mutants };
const folder = "src/replication";
const page = read(`${folder}/README.md`);
/** The text under the heading of each rule, by number. */
const rules = new Map(
  page
    .split(/^##+ /m)
    .map((section) => [/^Rule (H?\d+): /.exec(section)?.[1], section] as const)
    .filter(([rule]) => rule !== undefined),
);

function read(file: string): string {
  return readFileSync(path.join(repositoryRoot, file), "utf8");
}

/** The numbers in "rule 7", "rules 1–3 and 14", also where a comment breaks the line. */
function citedRules(text: string): string[] {
  const line = text.replaceAll(/\s*\n\s*(?:\*|\/\/)?\s*/g, " ");
  const lists = line.matchAll(/\brules? (H?\d+(?:(?:–|, and | and |, | to )H?\d+)*)/gi);
  return [...lists].flatMap(([, list = ""]) =>
    list.split(/, and | and |, /).flatMap((part) => {
      const [first = "", last = first] = part.split(/–| to /);
      const letter = first.startsWith("H") ? "H" : "";
      const from = Number(first.replace("H", ""));
      const count = Number(last.replace("H", "")) - from + 1;
      return Array.from({ length: count }, (_, at) => `${letter}${from + at}`);
    }),
  );
}

test("citations are read in every form that comments have", () => {
  const text = "/** Rule 7, and rules\n * 1–3 and 14: as a rule 2 of H. Rules H1–H2, 5, and 6.";
  assert.deepEqual(citedRules(text), ["7", "1", "2", "3", "14", "2", "H1", "H2", "5", "6"]);
});

test("every rule that is cited stands in the specification", () => {
  const places = ["src/", "test/simulation/", "test/model-checking/", "test/replication/"];
  const files = sourceFiles(repositoryRoot, [".ts", ".md"]).filter((file) =>
    places.some((place) => file.startsWith(place)),
  );
  const cited = files.flatMap((file) => citedRules(read(file)).map((rule) => ({ file, rule })));
  assert.ok(cited.length > 100, `only ${cited.length} citations were found`);
  const missing = cited.filter(({ rule }) => !rules.has(rule));
  assert.deepEqual(missing, []);
});

test("every mutant of a rule is named there, and every name is one", () => {
  const patches = new Map(
    readdirSync(path.join(repositoryRoot, "test/simulation/mutants")).map((file) => [
      path.basename(file, ".patch"),
      read(`test/simulation/mutants/${file}`).split(/^--- /m)[0]!,
    ]),
  );
  for (const [name, text] of patches) {
    for (const rule of citedRules(text)) {
      assert.ok(rules.get(rule)?.includes(`\`${name}\``), `rule ${rule} does not name ${name}`);
    }
  }
  for (const name of Object.keys(mutants)) {
    assert.ok(page.includes(`\`${name}\``), `the broken rule ${name} of a model is not named`);
  }
  const named = [...rules.values()].flatMap((section) => {
    const [, list = ""] = /^Broken by ([^.]*)\.$/m.exec(section) ?? [];
    return [...list.matchAll(/`([^`]+)`/g)].map(([, name = ""]) => name);
  });
  assert.ok(named.length > 40, `only ${named.length} mutants are named`);
  for (const name of named) {
    assert.ok(patches.has(name) || Object.hasOwn(mutants, name), `there is no mutant ${name}`);
  }
});

test("its table of files names every file in its folder, and no other", () => {
  const [, table = ""] = page.split(/^\| in +\| file .*$/m);
  let subfolder = "";
  const named = table.split("\n").flatMap((line) => {
    const [, first = "", files = ""] = line.split("|");
    subfolder = /`([^`]+)`/.exec(first)?.[1] ?? subfolder;
    return [...files.matchAll(/`([^`]+)`/g)].map(([, name = ""]) => path.join(subfolder, name));
  });
  const files = readdirSync(path.join(repositoryRoot, folder), {
    recursive: true,
    encoding: "utf8",
  }).filter((file) => file.endsWith(".ts"));
  const ofKeys = readFileSync(path.join(repositoryRoot, folder, "keys/README.md"), "utf8");
  for (const [, name] of ofKeys.split("## Files")[1]!.matchAll(/`([^`]+)`/g))
    named.push(path.join("keys", name!));
  assert.deepEqual(named.sort(), files.sort());
});
