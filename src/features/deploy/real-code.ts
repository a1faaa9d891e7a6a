/**
 * Deploy support for a real (not simulated) process. The file `deployed-code` in the data folder
 * holds the code that ran last: the release history as one line of JSON, then the bundle. It is
 * only a cache, used at startup if the cluster's copy is unreachable.
 */
import { readFile, rename, writeFile } from "node:fs/promises";
import path from "node:path";
import type { Functions } from "../../definition/function-definition.ts";
import { residentBytes } from "../../platform/node/crash-witness.ts";
import { sha256 } from "../../platform/node/sha256.ts";
import type { Platform } from "../../platform/platform.ts";
import type { AuthOption } from "../../runtime/clients/access.ts";
import { CrashRecord, holdMs } from "./crash-record.ts";
import { loadBundle, loadMsMax, type OwnModules } from "./load-bundle.ts";
import { Probation } from "./probation.ts";
import type { History } from "./releases.ts";
import type { CodeWorld, Program, Running } from "./running-code.ts";
import { forStoredCode } from "./stored-code.ts";

interface CodeSettings {
  readonly functions: Functions;
  readonly dataDir: string | undefined;
}

/**
 * Sets up deploys for a real process. Also returns the functions to start with: the release cached
 * in the data folder, or else the node's own.
 */
export async function realCode(
  { functions: own, dataDir }: CodeSettings,
  platform: Platform,
  modules: OwnModules,
): Promise<{ readonly world: CodeWorld; readonly functions: Functions }> {
  const file = dataDir === undefined ? undefined : path.resolve(dataDir, "deployed-code");
  const { logger } = platform;
  const probation = new Probation(platform);
  const crashes = file === undefined ? undefined : new CrashRecord(`${file}.crashes`, platform);
  const world: CodeWorld = {
    own,
    sha256,
    residentBytes,
    probation,
    crashes,
    remembered: undefined,
    load: loaderOf(modules, platform),
    close: () => {
      probation.close();
      crashes?.close();
    },
    remember: async (running) => {
      if (file === undefined) return;
      await write(file, running).catch((error: unknown) => {
        logger.warn("the deployed code cannot be written to the data folder", { error });
      });
    },
  };
  try {
    if (file === undefined || crashes === undefined) return { world, functions: own };
    const remembered = await read(file);
    const [release] = remembered.history;
    if (release !== undefined && crashes.keepsDyingOf(release)) {
      logger.error(`this node keeps dying of release ${release.number}: run latticework rollback`);
      return { world, functions: own };
    }
    if (release !== undefined) crashes.watch(release);
    const bundle = release?.bundle;
    const { functions, auth }: Program =
      bundle === undefined ? { functions: own } : await world.load(bundle, remembered.source);
    return { world: { ...world, remembered: { ...remembered, auth } }, functions };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT")
      logger.warn("the deployed code in the data folder is ignored", { error });
    return { world, functions: own };
  }
}

/**
 * Creates the bundle loader. If a bundle takes long to load and then fails, it is retried only
 * after a pause, which leaves time for a rollback.
 */
function loaderOf(modules: OwnModules, { timers, clock }: Platform): CodeWorld["load"] {
  let failed: { readonly id: string; readonly at: number; readonly error: unknown } | undefined;
  return async (bundle, source, isNew) => {
    const beganAt = clock.now();
    if (failed?.id === bundle.id && beganAt < failed.at + holdMs) throw failed.error;
    try {
      const provided = isNew ? modules : forStoredCode(modules, bundle.hasAuth);
      const { functions, auth } = await loadBundle(bundle, source, provided, timers);
      if (!(isNew ? auth !== undefined : bundle.hasAuth)) return { functions };
      if (typeof auth === "function") return { functions, auth: auth as AuthOption };
      throw new Error("its export auth must be a function (credentials, ctx) => principal");
    } catch (error) {
      const at = clock.now();
      if (at - beganAt > loadMsMax / 2) failed = { id: bundle.id, at, error };
      throw error;
    }
  };
}

async function read(file: string): Promise<Running> {
  const bytes = await readFile(file);
  const lineEnd = bytes.indexOf("\n");
  const history = JSON.parse(bytes.toString("utf8", 0, lineEnd)) as History;
  const source = bytes.subarray(lineEnd + 1);
  const bundle = history[0]?.bundle;
  if (bundle !== undefined && sha256(source) !== bundle.sha256) throw new Error("it is damaged");
  return { history, source };
}

async function write(file: string, { history, source }: Running): Promise<void> {
  const bytes = Buffer.concat([Buffer.from(`${JSON.stringify(history)}\n`), source]);
  await writeFile(`${file}.part`, bytes, { flush: true, mode: 0o600 });
  await rename(`${file}.part`, file);
}
