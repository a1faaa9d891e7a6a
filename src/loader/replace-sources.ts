/** Gives Node.js another text for some ES modules, by a hook that leaves all other modules alone. */
import { Module } from "node:module";
import { dataUrlOf } from "./plain-javascript.ts";

/** A module's text on disk and its replacement, by the module's URL. */
export type Replacements = Readonly<Record<string, readonly [before: string, after: string]>>;

interface Loaded {
  readonly source?: string | Uint8Array | null;
}
type Load = (
  url: string,
  context: unknown,
  next: (url: string, context: unknown) => Loaded,
) => Loaded;

/**
 * Since this version, Node.js warns of hooks that run in a thread. Before it, hooks that run without
 * one are missing, or change how CommonJS is imported.
 */
const syncHooksSince = 25;

/** A text that one of the user's own hooks has changed is not replaced. */
export function replaceSources(replacements: Replacements): void {
  if (Number.parseInt(process.versions.node, 10) < syncHooksSince) {
    const hook = `export async function load(url, context, next) {
      const loaded = await next(url, context);
      const [before, source] = replacements[url.split("?")[0]] ?? [];
      return before !== undefined && String(loaded.source) === before ? { ...loaded, source } : loaded;
    }
    const replacements = {};
    export const initialize = (more) => void Object.assign(replacements, more);`;
    Module.register(dataUrlOf(hook), { data: replacements });
    return;
  }
  const load: Load = (url, context, next) => {
    const loaded = next(url, context);
    const [before, source] = replacements[url.split("?")[0]!] ?? [];
    return source !== undefined && String(loaded.source) === before
      ? { ...loaded, source }
      : loaded;
  };
  (Module as unknown as { registerHooks(hooks: { load: Load }): void }).registerHooks({ load });
}
