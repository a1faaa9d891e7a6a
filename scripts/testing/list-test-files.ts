/** Lists the test files, which are handed to the runner by name. */
import { sourceFiles } from "../checks/source-files.ts";
import { isInTier, type Tier } from "./tiers.ts";

/** The test files of a tier; with `words`, those of any tier whose path contains one of them. */
export function listTestFiles(root: string, tier: Tier, words: readonly string[]): string[] {
  const isWanted = (file: string): boolean =>
    words.length === 0 ? isInTier(file, tier) : words.some((word) => file.includes(word));
  return sourceFiles(root, [".test.ts"]).filter(
    (file) => file.startsWith("test/") && isWanted(file),
  );
}
