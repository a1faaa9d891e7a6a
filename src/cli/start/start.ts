/** `latticework start functions.js`: one node as it runs in production, or with `--scale` several. */
import type { RunVerb } from "../verb.ts";
import { abortOnSignals } from "./abort-on-signals.ts";
import { announce, startedOf } from "./announce.ts";
import { dataFolderOf } from "./data-folder.ts";
import type { NodeFlags } from "./node-flags.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const given = invocation.options as NodeFlags;
  let isRunning = true;
  const signal = abortOnSignals(() => isRunning && given.bucket !== undefined);
  const [file = ""] = invocation.words;
  try {
    const flags = { ...given, dataDir: await dataFolderOf(given) };
    if (invocation.options["scale"] !== undefined) {
      const { runScaled } = await import("../scale/scale.ts");
      return await runScaled({ ...invocation, options: flags }, terminal, signal);
    }
    const { runNode } = await import("./run-node.ts");
    await runNode(file, flags, signal, (node) => {
      announce(terminal, startedOf(node), flags.host);
    });
    return undefined;
  } finally {
    isRunning = false;
  }
};
