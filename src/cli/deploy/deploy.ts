/** `latticework deploy functions.ts`: new code on all nodes, without a restart. */
import path from "node:path";
import { limits } from "../../model/limits.ts";
import { durationOf } from "../duration.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { bundleOf } from "./bundle.ts";
import { checkDeploy } from "./check.ts";
import { orderRelease, reachFor } from "./order-release.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [file = ""] = invocation.words;
  const { external = [], trial } = invocation.options as { external?: string[]; trial?: string };
  const trialMs = trial === "0s" ? 0 : trial && durationOf("--trial", trial);
  terminal.progress("bundling …");
  const body = await bundleOf(file, external, (warning) => {
    terminal.comment(`${terminal.paint("yellow", "●")} ${warning}`);
  });
  if (Buffer.byteLength(body) > limits.bundleBytesMax) {
    const most = `${limits.bundleBytesMax / 2 ** 20} MiB`;
    throw new UsageError(`the bundle is above ${most}: leave large packages out with --external`);
  }
  const query = {
    file: path.basename(file),
    trialMs: String(trialMs ?? ""),
    ...(invocation.options["force"] === true && { force: "" }),
  };
  if (invocation.options["check"] === true)
    return checkDeploy({ query, body }, invocation, terminal);
  return orderRelease(
    { page: "deploy", query, body },
    await reachFor(invocation),
    invocation,
    terminal,
  );
};
