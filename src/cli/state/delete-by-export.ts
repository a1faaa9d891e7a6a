/** Deletes a removed function's keys when only nodes of 0.4.0 can be reached, which refuse such a job. */
import { LatticeError } from "latticework";
import type { Terminal } from "../terminal.ts";
import type { Cluster } from "./cluster.ts";
import { copyOut } from "./copy-out.ts";
import { LineWriter, type Line } from "./write-lines.ts";

/** Returns the number of deleted keys. */
export async function deleteByExport(
  cluster: Cluster,
  terminal: Terminal,
  name: string,
): Promise<number> {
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
  return writer.written + writer.same;
}

/** Strips exported lines down to their function and key, for a delete request. */
function keysIn(lines: Buffer): readonly Line[] {
  const texts = lines.toString().split("\n").slice(0, -1);
  return texts.map((text, at) => {
    const { function: functionName, key } = JSON.parse(text) as Readonly<Record<string, string>>;
    return { number: at + 1, text: JSON.stringify({ function: functionName, key }) };
  });
}
