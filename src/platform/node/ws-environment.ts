/**
 * Prepares the process for loading `ws` from an application's bundle, or under Deno.
 *
 * It keeps `ws` from searching for its optional addons. Under Next.js, webpack replaces a missing addon
 * by an empty module, which `ws` then calls. And Deno asks for permission when `ws` reads the variables
 * that turn the search off. It also lends `ws` the `require` that a bundle lacks if it is an ES module.
 *
 * `transport/node/ws.ts` imports this module right before `ws`, and restores the environment right
 * after it, so no other code sees the change.
 */
const { env } = process;

/** An ES module has a `require` only if a bundler has rewritten it. */
const isBundled = typeof require === "function";
const isSearchHarmful = isBundled || "deno" in process.versions;
const lendsRequire = isBundled && !("require" in globalThis);

if (isSearchHarmful) {
  const turnedOff = { value: "1" };
  const variables = { WS_NO_BUFFER_UTIL: turnedOff, WS_NO_UTF_8_VALIDATE: turnedOff };
  process.env = Object.create(env, variables) as NodeJS.ProcessEnv;
}
if (lendsRequire) Reflect.set(globalThis, "require", (id: string) => process.getBuiltinModule(id));

export function restoreEnvironment(): void {
  if (isSearchHarmful) process.env = env;
  if (lendsRequire) Reflect.deleteProperty(globalThis, "require");
}
