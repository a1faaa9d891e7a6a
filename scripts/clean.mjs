/** Removes the built files whose source is gone, so that they are not packed. The rest is kept. */
import { existsSync, readdirSync, rmSync } from "node:fs";
import path from "node:path";

const [dist, src] = ["dist", "src"].map((name) => path.join(import.meta.dirname, "..", name));

for (const file of existsSync(dist) ? readdirSync(dist, { recursive: true }) : []) {
  // Every build cleans these folders.
  if (["console", "chunks"].includes(file.split(path.sep)[0])) continue;
  if (existsSync(path.join(src, file.replace(/\.(js|js\.map|d\.ts)$/, ".ts")))) continue;
  rmSync(path.join(dist, file), { recursive: true, force: true });
}
