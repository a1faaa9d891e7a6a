/**
 * Finds what is allowed in an imported entry, but probably not meant. A warning names no key or
 * value, so that those of many lines can be counted together.
 */
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { LazyEntry } from "./state-entry.ts";

export function warningsFor(definition: RegisteredFunction, entry: LazyEntry): readonly string[] {
  return versionWarnings(definition, entry);
}

function versionWarnings({ name, code }: RegisteredFunction, { version }: LazyEntry): string[] {
  if (version === undefined && code.migrates && code.version > 1)
    return [
      `no version is given, so ${name} will migrate this state from version 1; if it already ` +
        `fits version ${code.version}, say so with --from-version ${name}=${code.version} or "version":${code.version}`,
    ];
  if (version === undefined || version <= code.version) return [];
  return [
    `this state is of version ${version}, but ${name} runs version ${code.version}, which may ` +
      "misread it: deploy the newer code before the key is used",
  ];
}
