/** `npm run check` runs all static checks, two at a time and the slowest first. */
import { runStages } from "./checks/run-stages.ts";

const names = ["pack", "format", "lint", "types", "layers", "unused"];
const stages = names.map((name) => ({ name, command: `npm run ${name}` }));

process.exitCode = await runStages(stages, 2);
