/** Compares the environment of `dev` with the one that `next dev` makes of the same folder. */
import nextEnv from "@next/env";

const filesOfDev = [".env", ".env.local"];
/** Next.js would print its errors, which may quote a value. */
const silent = { info: () => undefined, error: () => undefined };

/**
 * Returns warnings that name files and variables, but never a value, since it may be a secret.
 * @param given the environment before any file was read
 * @param variables the environment of the functions
 */
export function differencesFromNext(
  folder: string,
  given: NodeJS.ProcessEnv,
  variables: NodeJS.ProcessEnv,
): readonly string[] {
  const { combinedEnv, loadedEnvFiles } = loadAsNext(folder, given);
  const warnings = loadedEnvFiles
    .filter(({ path }) => !filesOfDev.includes(path))
    .map(({ path }) => `dev ignores ${path}, which Next.js reads`);
  const names = Object.keys({ ...variables, ...combinedEnv }).filter(
    (name) => !name.startsWith("__NEXT_") && variables[name] !== combinedEnv[name],
  );
  if (names.length === 0) return warnings;
  return [...warnings, `Next.js would read ${names.sort().join(", ")} otherwise than dev does`];
}

/** Runs the loader of Next.js on a copy, because it changes `process.env` and remembers its first state. */
function loadAsNext(
  folder: string,
  given: NodeJS.ProcessEnv,
): ReturnType<typeof nextEnv.loadEnvConfig> {
  const { env } = process;
  const remembered = Object.keys(nextEnv.initialEnv ?? {}).map(
    (name) => [name, undefined] as const,
  );
  nextEnv.updateInitialEnv({ ...Object.fromEntries(remembered), ...given });
  process.env = { ...given };
  try {
    return nextEnv.loadEnvConfig(folder, true, silent, true);
  } finally {
    process.env = env;
  }
}
