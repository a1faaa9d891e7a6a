import { thoroughVariable } from "../../scripts/testing/tiers.ts";

/** This is `npm run verify`, which nobody waits for: seeded tests run many more seeds. */
export const isThorough = process.env[thoroughVariable] === "true";
