/**
 * Turns the table of layers into blocks for oxlint: one per row, each with the bans that the row does
 * not lift. Oxlint replaces a rule's options by those of the last block that matches a file, so
 * every block carries its whole list and rows of folders come after their layer's row.
 */
import { builtinModules } from "node:module";
import table from "./layer-table.cjs";

const builtinNames = builtinModules.filter((name) => !name.startsWith("_"));
const libraryOwners = new Map(
  Object.entries(table.layers)
    .flatMap(([layer, row]) => (row.libraries ?? []).map((library) => [library, layer]))
    .reverse(),
);

/** What a layer without any right of its own may not do: for files outside `src/` that must repeat. */
export const chanceBans = {
  "no-restricted-globals": ["error", restrictedGlobals(new Set(), false)],
  "no-restricted-properties": ["error", ...table.bannedProperties],
};

/** One block per row of the table, layers before their folders. */
export function banBlocks(syntaxEverywhere) {
  const names = Object.keys(table.layers).sort((a, b) => depth(a) - depth(b));
  return names.map((name) => banBlock(name, syntaxEverywhere));
}

function banBlock(name, syntaxEverywhere) {
  const rows = rowsOf(name);
  const allowedGlobals = new Set(rows.flatMap((row) => row.globals ?? []));
  const isPure = rows.some((row) => row.pure);
  return {
    files: [`src/${name}/**/*.{ts,tsx}`, `src/${name}.ts`],
    rules: {
      "no-restricted-globals": ["error", restrictedGlobals(allowedGlobals, isPure)],
      "no-restricted-properties": [
        "error",
        ...(allowedGlobals.has("Date") ? [] : table.bannedProperties),
      ],
      "no-restricted-imports": ["error", { patterns: restrictedImports(rows) }],
      "latticework/no-restricted-syntax": [
        "error",
        ...syntaxEverywhere,
        ...dynamicImports(rows),
        ...(isPure ? waiting : []),
      ],
    },
  };
}

function rowsOf(name) {
  const [layer] = name.split("/");
  return name === layer ? [table.layers[layer]] : [table.layers[layer], table.layers[name]];
}

function depth(name) {
  return name.split("/").length;
}

function restrictedGlobals(allowed, isPure) {
  const banned = { ...table.bannedGlobals, ...(isPure ? table.bannedInPureLayers : {}) };
  const globals = Object.entries(banned)
    .filter(([name]) => !allowed.has(name))
    .map(([name, message]) => ({ name, message }));
  return { globals, checkGlobalObject: true };
}

function restrictedImports(rows) {
  return [
    ...forbiddenBuiltins(rows).map(({ name, message }) => ({
      regex: builtinPattern(name),
      message,
    })),
    ...forbiddenLibraries(rows).map(({ name, message }) => ({
      regex: `^${name}(/|$)`,
      message,
    })),
  ];
}

/** `no-restricted-imports` overlooks `import()`, hence the same list as syntax. */
function dynamicImports(rows) {
  return [...forbiddenBuiltins(rows), ...forbiddenLibraries(rows)].map(({ name, message }) => ({
    selector: `ImportExpression[source.value=/${escaped(builtinNames.includes(name) ? builtinPattern(name) : `^${name}(/|$)`)}/]`,
    message,
  }));
}

function forbiddenBuiltins(rows) {
  const allowed = new Set(rows.flatMap((row) => row.builtins ?? []));
  return builtinNames
    .filter((name) => !allowed.has(name))
    .filter((name) => name in table.guardedBuiltins || !allowed.has("*"))
    .map((name) => ({
      name,
      message:
        table.guardedBuiltins[name] ?? "This layer also runs in browsers: no modules of Node.js.",
    }));
}

function forbiddenLibraries(rows) {
  const own = new Set(rows.flatMap((row) => row.libraries ?? []));
  return [...libraryOwners]
    .filter(([name]) => !own.has(name))
    .map(([name, owner]) => ({ name, message: `Only \`${owner}\` uses ${name}.` }));
}

function builtinPattern(name) {
  return `^(node:)?${name}$`;
}

/** Slashes would end the regular expression of a selector. */
function escaped(pattern) {
  return pattern.replaceAll("/", "\\u002F");
}

const pureMessage = "Pure layers are synchronous: they return effects and never wait.";
const waiting = [
  { selector: "AwaitExpression", message: pureMessage },
  { selector: "ForOfStatement[await=true]", message: pureMessage },
  { selector: ":function[async=true]", message: pureMessage },
];
