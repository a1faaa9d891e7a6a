/**
 * The first step of the scripts in `package.json` that need development tools. It installs them if
 * `npm start` has left them out. Plain JavaScript, in a dialect that old Nodes parse.
 */
import path from "path";
import url from "url";
import { prepareTools } from "./launch/prepare.mjs";
import { endLike } from "./launch/run.mjs";

const root = path.resolve(path.dirname(url.fileURLToPath(import.meta.url)), "..");
prepareTools(root).then((failed) => {
  if (failed !== undefined) endLike(failed);
});
