/**
 * The last step of a build. The compiler writes the command without its execute bit, and npx sets
 * that only the first time that it sees a path.
 */
import fs from "fs";

const { bin } = JSON.parse(fs.readFileSync("package.json", "utf8"));
for (const file of Object.values(bin).filter(fs.existsSync)) fs.chmodSync(file, 0o755);
