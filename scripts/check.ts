/** `npm run check` runs all static checks. Lint takes as long as the rest, so it runs beside them. */
import { runStages } from "./checks/run-stages.ts";

const names = ["lint", "pack", "types", "format", "layers", "unused"];
const stages = names.map((name) => ({ name, command: `npm run ${name}` }));

process.exitCode = await runStages(stages, 2);
