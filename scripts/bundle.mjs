/**
 * Joins the modules that only Node.js loads into a few files, because loading a thousand takes half of a
 * node's start. `node scripts/bundle.mjs [FOLDER]` runs after `tsc`, and replaces its output in `dist`.
 *
 * The modules that browsers load stay as they are, because users' bundlers drop and split whole files
 * best. The bundles import them, so each class exists once.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { build } from "esbuild";
import { inFunctionScope } from "./function-scope.mjs";

const src = path.resolve(import.meta.dirname, "../src");
const outdir = path.resolve(process.argv[2] ?? path.join(src, "../dist"));

const browserEntries = ["main", "client-browser", "http", "react", "stores", "better-auth"].map(
  (name) => `entry/${name}`,
);
const nodeEntries = ["node", "client", "connectors", "testing"].map((name) => `entry/${name}`);
/** The command's entry point stays too, so that old versions of Node.js can parse it. */
const command = { entry: "entry/cli", loads: ["cli/command-line", "cli/verbs"] };
/** This module stays as well, because a bundle would change the order of its imports. */
const wsLoader = "transport/node/ws";
/** Threads load these by their paths. */
const workers = ["features/compute/run-module", "features/quarantine/warning-task"];

const options = {
  absWorkingDir: src,
  outbase: src,
  outdir,
  bundle: true,
  format: "esm",
  platform: "node",
  target: "es2023",
  packages: "external",
  metafile: true,
};

const sourcesOf = (names) =>
  names.map((name) => `${name}.ts`).filter((file) => existsSync(path.join(src, file)));
const builtName = (source) => source.replace(/\.ts$/, ".js");
const isChunk = (file) => /^latticework-.*\.js$/.test(path.basename(file));

const unbundled = await build({
  ...options,
  entryPoints: sourcesOf([...browserEntries, wsLoader]),
  write: false,
});
const kept = new Set([...Object.keys(unbundled.metafile.inputs), `${command.entry}.ts`]);

/** @param chunks the folder for shared code, which lies as deep in `outdir` as each of `names` */
async function bundle(names, chunks) {
  const toRoot = "../".repeat(chunks.split("/").length);
  const leaveKept = ({ path: id, resolveDir }) => {
    const source = path.relative(src, path.resolve(resolveDir, id)).replaceAll(path.sep, "/");
    return kept.has(source) ? { path: toRoot + builtName(source), external: true } : undefined;
  };
  const { metafile } = await build({
    ...options,
    entryPoints: sourcesOf(names),
    splitting: true,
    // `src/platform/own-folder.ts` recognizes these names.
    chunkNames: `${chunks}/latticework-[name]-[hash]`,
    sourcemap: true,
    sourcesContent: false,
    plugins: [{ name: "kept", setup: (plugin) => plugin.onResolve({ filter: /^\./ }, leaveKept) }],
  });
  const files = Object.keys(metafile.outputs).map((file) => path.resolve(src, file));
  for (const file of files.filter(isChunk))
    writeFileSync(file, inFunctionScope(readFileSync(file, "utf8")));
  return files;
}

const wanted = new Set([
  ...(await bundle([...nodeEntries, ...command.loads], "chunks")),
  ...(await bundle(workers, "chunks/threads")),
  ...[...kept].map((source) => path.join(outdir, builtName(source))),
]);

for (const name of readdirSync(outdir, { recursive: true })) {
  const file = path.join(outdir, name);
  const isOfConsole = name.split(path.sep)[0] === "console";
  if (/\.js(\.map)?$/.test(name) && !isOfConsole && !wanted.has(file)) rmSync(file);
}
