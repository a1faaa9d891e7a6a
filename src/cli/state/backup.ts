/** `latticework state backup /backups/monday`: all that a cluster holds, to found another one with it. */
import { access, mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { backupFormat, linesName, manifestName, Tally, type Manifest } from "./backup-file.ts";
import { Cluster } from "./cluster.ts";
import { copyOut, keysOf, writeToStandardOutput } from "./copy-out.ts";
import { PartFile } from "./part-file.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [folder = "-"] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  const file = folder === "-" ? undefined : await begin(folder);
  const tally = new Tally();
  const begunAt = new Date().toISOString();
  const keys = await copyOut({
    ...{ cluster, terminal },
    wanted: { form: "images", functions: [], partition: 0, after: "" },
    write: async (lines) => {
      tally.add(lines);
      await (file === undefined ? writeToStandardOutput(lines) : file.append(lines));
    },
  });
  const { bytes, pendingSends } = tally;
  const manifest: Manifest = {
    ...{ format: backupFormat, cluster: cluster.name, begunAt, endedAt: new Date().toISOString() },
    ...{ keys, pendingSends, bytes, sha256: tally.sha256() },
  };
  const text = `${JSON.stringify(manifest)}\n`;
  if (file === undefined) await writeToStandardOutput(Buffer.from(text));
  else {
    await file.finish();
    await writeFile(path.join(folder, manifestName), text);
    terminal.result(manifest, () => `${keysOf(keys)} in ${folder}`);
  }
  if (pendingSends === 0) return;
  const sends = `${pendingSends.toLocaleString("en-US")} pending sends`;
  terminal.comment(`${terminal.paint("yellow", "●")} ${sends} will not be restored`);
};

async function begin(folder: string): Promise<PartFile> {
  const manifest = path.join(folder, manifestName);
  const isTaken = await access(manifest).then(
    () => true,
    () => false,
  );
  if (isTaken) throw new UsageError(`${folder} already contains a backup: choose another folder`);
  try {
    await mkdir(folder, { recursive: true });
  } catch (error) {
    throw new UsageError(`${folder} cannot be created: ${(error as Error).message}`);
  }
  return PartFile.create(path.join(folder, linesName));
}
