/**
 * Keeps `ws` from searching for its optional addons where that does harm. Under Next.js, webpack
 * replaces a missing addon by an empty module, which `ws` then calls. And Deno asks for permission
 * when `ws` reads the variables that turn the search off.
 *
 * `transport/node/ws.ts` imports this module right before `ws`, and restores the environment right
 * after it, so no other code sees the change.
 */
const { env } = process;

/** An ES module has a `require` only if a bundler has rewritten it. */
const isSearchHarmful = typeof require === "function" || "deno" in process.versions;

if (isSearchHarmful) {
  const turnedOff = { value: "1" };
  const variables = { WS_NO_BUFFER_UTIL: turnedOff, WS_NO_UTF_8_VALIDATE: turnedOff };
  process.env = Object.create(env, variables) as NodeJS.ProcessEnv;
}

export function restoreEnvironment(): void {
  if (isSearchHarmful) process.env = env;
}
