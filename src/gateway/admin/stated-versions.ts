/** The versions that an import states for lines that have none. */
import { quote } from "../../definition/checks/known-names.ts";
import type { AnyEntry } from "../../features/backup/state-entry.ts";
import { LatticeError } from "../../model/error.ts";
import type { Registry } from "../../runtime/registry/registry.ts";

/**
 * Returns a function that gives an entry its stated version, unless it has its own.
 * @param statements such as `cart=2`; `2` for all other functions; `current` for the running version
 * @throws LatticeError `invalid_argument`; `not_found` for an unknown function
 */
export function versionStater(
  statements: readonly string[],
  registry: Registry,
): (entry: AnyEntry) => AnyEntry {
  const stated = new Map(statements.map((statement) => parsed(statement, registry)));
  return (entry) => {
    const version = stated.get(entry.function) ?? stated.get(undefined);
    if (version === undefined || "image" in entry) return entry;
    // A function that has not reached the version yet must not skip its future migrations.
    return { version: Math.min(version, registry.find(entry.function).code.version), ...entry };
  };
}

/** Returns statements that mean what these do now, whatever is deployed later. */
export function pinnedVersions(statements: readonly string[], registry: Registry): string[] {
  const stated = new Map(statements.map((statement) => parsed(statement, registry)));
  const general = stated.get(undefined);
  const named = registry.names.flatMap((name) => {
    const version = Math.min(stated.get(name) ?? general ?? 0, registry.find(name).code.version);
    return version > 1 || stated.has(name) ? `${name}=${version}` : [];
  });
  return general === undefined ? named : ["1", ...named];
}

function parsed(statement: string, registry: Registry): [name: string | undefined, number] {
  const [, name, text] = /^(?:(.+)=)?([1-9]\d*|current)$/.exec(statement) ?? [];
  if (text === undefined)
    throw invalid(`takes a version such as 2, cart=2 or current, got ${quote(statement)}`);
  const names = name === undefined ? registry.summary().map((each) => each.name) : [name];
  const newest = Math.max(1, ...names.map((each) => registry.find(each).code.version));
  if (text === "current") return [name, newest];
  if (Number(text) <= newest) return [name, Number(text)];
  throw invalid(`${statement} is newer than the running version, ${newest}: deploy it first`);
}

function invalid(problem: string): LatticeError {
  return new LatticeError("invalid_argument", `from-version ${problem}`);
}
