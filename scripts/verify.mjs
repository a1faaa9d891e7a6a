/** `npm run verify` in a fresh clone: installs and builds what is missing, as `npm test` does. */
import { launch } from "./launch/launch.mjs";
import { prepare } from "./launch/prepare.mjs";

launch("scripts/verify.ts", process.argv.slice(2), prepare);
