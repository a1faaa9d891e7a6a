/** From a fresh clone to a running TypeScript program, with nothing but Node and npm. */
import path from "path";
import url from "url";
import { nodeVersionProblem } from "./node-version.mjs";
import { endLike, run } from "./run.mjs";

const root = path.resolve(path.dirname(url.fileURLToPath(import.meta.url)), "..", "..");

/**
 * Runs `program` (from the root) under tsx with our arguments and ends as it ends.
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
  const nodeArgs = ["--import", "tsx", path.join(root, program)].concat(args);
  return endLike(await run(process.execPath, nodeArgs, { cwd: root }));
}
