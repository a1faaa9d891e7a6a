/** Removes the built files whose source is gone, so that they are not packed. The rest is kept. */
import { existsSync, readdirSync, rmSync } from "node:fs";
import path from "node:path";

const [dist, src] = ["dist", "src"].map((name) => path.join(import.meta.dirname, "..", name));

for (const file of existsSync(dist) ? readdirSync(dist, { recursive: true }) : []) {
  // Vite empties the console's folder whenever it builds.
  if (file.split(path.sep)[0] === "console") continue;
  if (existsSync(path.join(src, file.replace(/\.(js|d\.ts)$/, ".ts")))) continue;
  rmSync(path.join(dist, file), { recursive: true, force: true });
}
