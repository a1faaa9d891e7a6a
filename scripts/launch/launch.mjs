/** From a fresh clone to a running TypeScript program, with nothing but Node and npm. */
import fs from "fs";
import path from "path";
import url from "url";
import { nodeVersionProblem } from "./node-version.mjs";
import { endLike, run } from "./run.mjs";

const root = path.resolve(path.dirname(url.fileURLToPath(import.meta.url)), "..", "..");

/**
 * Bundles `program` (from the root), runs it with our arguments and ends as it ends.
 * @param prepare a function of `prepare.mjs`, which first provides what the program needs
 */
export function launch(program, args, prepare) {
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== undefined) {
    console.error(problem);
    process.exitCode = 1;
    return;
  }
  prepareAndRun(program, args, prepare).catch((error) => {
    console.error("latticework: " + error.message);
    process.exitCode = 1;
  });
}

async function prepareAndRun(program, args, prepare) {
  const failed = await prepare(root);
  if (failed !== undefined) return endLike(failed);
  const nodeArgs = ["--enable-source-maps", await bundleProgram(program)].concat(args);
  return endLike(await run(process.execPath, nodeArgs, { cwd: root }));
}

/** Resolves with the path of the bundle. This needs only esbuild, which is a runtime dependency. */
async function bundleProgram(program) {
  const esbuild = await import("esbuild");
  // The bundler is TypeScript itself. Its translation lies as deep in the clone as its source.
  const bundler = path.join(root, ".cache", "launch", process.pid + ".mjs");
  try {
    await esbuild.build({
      entryPoints: [path.join(root, "scripts", "programs", "bundle.ts")],
      outfile: bundler,
      bundle: true,
      packages: "external",
      platform: "node",
      format: "esm",
    });
    const { bundle } = await import(url.pathToFileURL(bundler).href);
    return (await bundle([program]))[0];
  } finally {
    fs.rmSync(bundler, { force: true });
    await esbuild.stop();
  }
}
