/**
 * The walls between layers for dependency-cruiser, made from the table in `layer-table.cjs`. A type-only
 * import is an import: a layer that needs another's types knows that layer.
 *
 * Paths are matched from the folder in which `depcruise` runs, so that the tests can point these
 * same rules at a small tree with a violation in it.
 */
const path = require("node:path");
const { layers, floors, featureUses, guardedBuiltins } = require("./layer-table.cjs");

const names = Object.keys(layers);
const folders = names.filter((name) => name.includes("/"));

/** A layer, folder or file of `src/` as a pattern: `ring/partition` is a file or a folder. */
function within(name) {
  return name.includes("/") ? `^src/${name}(/|\\.ts$)` : `^src/${name}/`;
}

function parentOf(name) {
  return name.split("/")[0];
}

/** Everything in the layer but what has a row of its own, which must be named by itself. */
function contents(entry) {
  const inside = folders.filter((folder) => folder.startsWith(`${entry}/`));
  return inside.length === 0
    ? within(entry)
    : `^src/${entry}/(?!(${inside.map((f) => f.slice(entry.length + 1)).join("|")})(/|\\.ts$))`;
}

/** `node/`, `browser/` and `virtual/` are forms for one kind of world: the rest is for all. */
function ownContents(name) {
  const closed = folders.filter((folder) => /^[^/]+\/(node|browser|virtual)$/.test(folder));
  const layer = parentOf(name);
  const inside = closed.filter((folder) => folder.startsWith(`${layer}/`) && folder !== name);
  return inside.length === 0
    ? [within(layer)]
    : [`^src/${layer}/(?!(${inside.map((f) => f.slice(layer.length + 1)).join("|")})(/|\\.ts$))`];
}

function entriesOf(name) {
  const own = layers[name].imports;
  if (name === parentOf(name)) return own;
  // What its layer loads late may be this folder itself.
  return [...layers[parentOf(name)].imports.filter((entry) => !dynamicOnly.test(entry)), ...own];
}

const dynamicOnly = / \(import\(\)\)$/;

function layerRules(name) {
  const entries = entriesOf(name);
  const dynamic = entries.filter((entry) => dynamicOnly.test(entry));
  const dynamicTargets = dynamic.map((entry) => contents(entry.replace(dynamicOnly, "")));
  const targets = entries.filter((entry) => !dynamicOnly.test(entry)).map(contents);
  const from = { path: contents(name) };
  const rules = [
    {
      name: `walls of ${name}`,
      comment: `${name} may import only from: ${entries.join(", ") || "no other layer"}.`,
      severity: "error",
      from,
      to: { path: "^src/", pathNot: [...ownContents(name), ...targets, ...dynamicTargets] },
    },
  ];
  if (dynamicTargets.length > 0) {
    rules.push({
      name: `only by import() in ${name}`,
      comment: `${name} loads ${dynamic.join(", ")} when it is first needed.`,
      severity: "error",
      from,
      to: { path: dynamicTargets, dependencyTypesNot: ["dynamic-import", "type-only"] },
    });
  }
  return rules;
}

/** Matches the files that stand on one floor of a layer. */
function floorPattern(layer, floor) {
  const any = (entries) => `(${entries.map((entry) => `${entry}(/|\\.ts$)`).join("|")})`;
  const others = floors[layer].flat().filter((entry) => entry !== "" && !floor.includes(entry));
  return floor.map((entry) => {
    const inside = others.filter((other) => entry === "" || other.startsWith(`${entry}/`));
    const except = inside.length === 0 ? "" : `(?!${any(inside)})`;
    return `^src/${layer}/${except}${entry === "" ? "" : any([entry])}`;
  });
}

/** Unlike a layer, a floor may name the types of what is above it, such as the ports that it is given. */
function floorRules(layer) {
  const patterns = floors[layer].map((floor) => floorPattern(layer, floor));
  return patterns.slice(0, -1).map((own, level) => ({
    name: `floor ${level + 1} of ${layer}`,
    comment: "It runs code of a higher floor. See `floors` in scripts/config/layer-table.cjs.",
    severity: "error",
    from: { path: own },
    to: { path: patterns.slice(level + 1).flat(), dependencyTypesNot: ["type-only"] },
  }));
}

function featureRules() {
  const rule = (name, from, uses) => ({
    name: `features that ${name} uses`,
    comment: "Declare it in `featureUses` of scripts/config/layer-table.cjs.",
    severity: "error",
    from: { path: `^src/features/(${from})/` },
    to: { path: "^src/features/", pathNot: `^src/features/(${["$1", ...uses].join("|")})/` },
  });
  const declared = Object.keys(featureUses).join("|");
  return [
    ...Object.entries(featureUses).map(([name, uses]) => rule(name, name, uses)),
    rule("a feature", `(?!(?:${declared})/)[^/]+`, []),
  ];
}

/** Every library has its layers; one without a layer is refused everywhere. */
function libraryRules() {
  const owned = names.flatMap((name) =>
    (layers[name].libraries ?? []).map((library) => ({ library, owner: name })),
  );
  const patterns = owned.map(({ library }) => `node_modules/(@types/)?${library}/`);
  return [
    ...owned
      .filter((one) => one === owned.find(({ library }) => library === one.library))
      .map(({ library, owner }) => ({
        name: `${library} only in ${owner}`,
        severity: "error",
        from: {
          path: "^src/",
          pathNot: owned.filter((one) => one.library === library).map((one) => within(one.owner)),
        },
        to: { path: [`node_modules/(@types/)?${library}/`, `^${library}(/|$)`] },
      })),
    {
      name: "no library without a layer",
      comment: "Add it to the layer that alone uses it in scripts/config/layer-table.cjs.",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "node_modules/", pathNot: [...patterns, "node_modules/@types/node/"] },
    },
  ];
}

function builtinRules() {
  const open = names.filter((name) => layers[name].builtins?.includes("*"));
  const guarded = Object.keys(guardedBuiltins);
  return [
    {
      name: "no modules of Node.js",
      comment: "This layer also runs in browsers.",
      severity: "error",
      from: { path: "^src/", pathNot: open.map(within) },
      to: { dependencyTypes: ["core"] },
    },
    ...guarded.map((builtin) => ({
      name: `${builtin} only in its layer`,
      comment: guardedBuiltins[builtin],
      severity: "error",
      from: {
        path: "^src/",
        pathNot: names.filter((name) => layers[name].builtins?.includes(builtin)).map(within),
      },
      to: { dependencyTypes: ["core"], path: `^(node:)?${builtin}$` },
    })),
  ];
}

module.exports = {
  forbidden: [
    {
      name: "no cycles",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "nothing unresolvable",
      severity: "error",
      // Packages that are installed late, by design, are named by the error that asks for them.
      from: { path: "^(src|test|scripts|bench)/" },
      to: { couldNotResolve: true },
    },
    {
      name: "no index files",
      severity: "error",
      from: {},
      to: { path: "/index\\.[cm]?[jt]s$", pathNot: "node_modules/" },
    },
    {
      name: "every file in a layer",
      comment: "A new layer starts with its row in scripts/config/layer-table.cjs.",
      severity: "error",
      from: {},
      to: { path: "^src/", pathNot: names.map(within) },
    },
    {
      name: "src stands alone",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "^(test|bench|scripts|examples|docs|dist)/" },
    },
    ...names.flatMap(layerRules),
    ...Object.keys(floors).flatMap(floorRules),
    ...featureRules(),
    ...libraryRules(),
    ...builtinRules(),
  ],
  options: {
    // The site's settings import tools that only `npm run site` installs.
    exclude: { path: "^scripts/site/\\w+\\.js$" },
    doNotFollow: { path: ["node_modules", "^dist/"] },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: path.resolve(__dirname, "../../tsconfig.json") },
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["types", "node", "import", "default"],
      extensions: [".ts", ".js", ".mjs", ".cjs", ".d.ts"],
    },
    moduleSystems: ["es6", "cjs"],
  },
};
