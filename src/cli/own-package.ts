/** Reads this package's own `package.json`. */
import { readFileSync } from "node:fs";
import { ownFolder } from "../platform/own-folder.ts";

/** The URL of the package's root. No application bundles the command line, so it is always known. */
export const packageFolder = new URL("..", ownFolder);

interface OwnPackage {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

export function ownPackage(): OwnPackage {
  const text = readFileSync(new URL("package.json", packageFolder), "utf8");
  return JSON.parse(text) as OwnPackage;
}
