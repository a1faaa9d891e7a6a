/**
 * `npm start` in a fresh clone: checks the Node version, installs the runtime dependencies, then
 * starts the cluster. Plain JavaScript without dependencies, in a dialect that old Nodes parse.
 */
import { launch } from "./launch/launch.mjs";
import { prepareRuntime } from "./launch/prepare.mjs";

launch("scripts/start-cluster.ts", process.argv.slice(2), prepareRuntime);
