/** `latticework state delete cart`: deletes the keys that a removed function has left behind. */
import { LatticeError } from "latticework";
import type { FunctionSummary } from "latticework/node";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import { givenNode } from "../given-node.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { Cluster } from "./cluster.ts";
import { copyOut, keysOf } from "./copy-out.ts";
import { LineWriter, type Line } from "./write-lines.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [name = ""] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  const keyCount = await keyCountOf(name, cluster);
  if (invocation.options["dryRun"] === true) {
    const found = { function: name, deleted: 0, keys: keyCount };
    terminal.result(found, () => `${keysOf(keyCount)} of ${name} would be deleted`);
    return;
  }
  const question = `This deletes ${keysOf(keyCount)} of ${name} for good.`;
  if (invocation.options["yes"] !== true && !(await terminal.confirm(question))) {
    throw new UsageError(`${question} To confirm, add --yes`);
  }
  const writer = new LineWriter({
    cluster,
    page: "import?delete=",
    refused: ({ text }, problem) => {
      const why = problem?.message ?? "it changed in the meantime";
      throw new LatticeError("failed_precondition", `${text} was not deleted: ${why}`);
    },
  });
  await copyOut({
    cluster,
    terminal,
    wanted: { form: "images", functions: [name], partition: 0, after: "" },
    write: (lines) => writer.write(keysIn(lines)),
  });
  await writer.end();
  const deleted = writer.written + writer.same;
  terminal.result({ function: name, deleted }, () => `${keysOf(deleted)} of ${name} deleted`);
  terminal.next(["status", ...givenNode(invocation)]);
};

/**
 * Counts the keys that a removed function has left behind.
 * @throws LatticeError if the function is still defined, or has no keys
 */
async function keyCountOf(name: string, cluster: Cluster): Promise<number> {
  const defined = await cluster.next().get<readonly FunctionSummary[]>("functions");
  if (defined.some((each) => each.name === name)) {
    const way = "remove it from all nodes first, or select keys with --prefix";
    throw new LatticeError("failed_precondition", `${name} is still defined: ${way}`);
  }
  const { undefinedFunctions } = await cluster.next().view("overview");
  const found = undefinedFunctions.find((each) => each.name === name);
  if (found !== undefined) return found.entities;
  const advice = didYouMean(
    name,
    undefinedFunctions.map((each) => each.name),
  );
  throw new LatticeError("not_found", `no removed function ${quote(name)} has keys${advice}`);
}

/** Strips exported lines down to their function and key, for a delete request. */
function keysIn(lines: Buffer): readonly Line[] {
  const texts = lines.toString().split("\n").slice(0, -1);
  return texts.map((text, at) => {
    const { function: functionName, key } = JSON.parse(text) as Readonly<Record<string, string>>;
    return { number: at + 1, text: JSON.stringify({ function: functionName, key }) };
  });
}
