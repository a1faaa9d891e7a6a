/** Renders hooks with the real React DOM in strict mode, against a test cluster. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import path from "node:path";
import type { TestContext } from "node:test";
import { compileFunction } from "node:vm";
import { buildSync } from "esbuild";
import { Window } from "happy-dom";
import type { ReactElement } from "react";
import type { Client } from "../../src/entry/client.ts";
import type { Authenticate } from "../../src/entry/node.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { functions, type Functions } from "./functions.ts";
import type * as Kit from "./kit.ts";

type Mode = "visible" | "hidden";

export const window = Object.assign(new Window(), { BroadcastChannel });
const kits = new Map<number, typeof Kit>();

/** React gets the browser's globals as arguments, because other tests share this process. */
function load(major: number): typeof Kit {
  const { outputFiles } = buildSync({
    absWorkingDir: import.meta.dirname,
    entryPoints: [path.join(import.meta.dirname, "kit.ts")],
    alias: major === 18 ? { react: "react-18", "react-dom": "react-dom-18" } : {},
    define: { "process.env.NODE_ENV": '"development"' },
    platform: "node",
    bundle: true,
    write: false,
  });
  const module = { exports: {} as typeof Kit };
  const { document, navigator } = window;
  const scope = { module, require: createRequire(import.meta.url), window, document, navigator };
  const run = compileFunction(outputFiles[0]!.text, Object.keys(scope));
  Reflect.apply(run, undefined, Object.values(scope));
  assert.equal(parseInt(module.exports.version), major);
  kits.set(major, module.exports);
  return module.exports;
}

/** The test fails if anything is left in `logged`, such as a warning of React. */
export async function stage(t: TestContext, major = 19, auth?: Authenticate) {
  const kit = kits.get(major) ?? load(major);
  const cluster = await createTestCluster({ functions, partitions: 8, auth });
  const hooks = kit.createHooks<Functions>();
  const logged: unknown[][] = [];
  const roots: { unmount(): void }[] = [];
  t.mock.method(console, "error", (...line: unknown[]) => logged.push(line));
  t.after(async () => {
    for (const root of roots) root.unmount();
    await cluster[Symbol.asyncDispose]();
    assert.deepEqual(logged, []);
  });

  /** Mounts a component that calls `use`, and records the result of every render. */
  function mount<R>(use: () => R, { hasClient = true } = {}) {
    const renders: R[] = [];
    const Probe = () => void renders.push(use());
    const root = kit.createRoot(container());
    roots.push(root);
    const render = (client: Client<Functions> | undefined, mode: Mode = "visible"): void =>
      kit.flushSync(() => root.render(tree(client, Probe, mode)));
    render(hasClient ? cluster.client : undefined);
    return {
      renders,
      render,
      unmount: () => root.unmount(),
      now: () => renders.at(-1)!,
      /** Returns what the renders since the last call showed, without repeats. */
      take: <V>(pick: (result: R) => V): V[] =>
        renders
          .splice(0, renders.length, renders.at(-1)!)
          .map(pick)
          .filter((value, index, all) => index === 0 || value !== all[index - 1]),
    };
  }

  function tree(
    client: Client<Functions> | undefined,
    component: () => string | undefined,
    mode?: Mode,
  ) {
    let children: ReactElement = kit.createElement(component);
    if (mode && major >= 19) children = kit.createElement(kit.Activity, { mode, children });
    const provider = kit.createElement(hooks.ClientProvider, { client }, children);
    return kit.createElement(kit.StrictMode, null, provider);
  }

  return { ...hooks, kit, cluster, client: cluster.client, mount, tree, roots, logged };
}

export function container(html = "") {
  const element = window.document.createElement("main");
  element.innerHTML = html;
  return element;
}
