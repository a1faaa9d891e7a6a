/**
 * `latticework state backup /backups/monday`: saves all that a cluster holds, to restore into a new
 * cluster.
 */
import { access, mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import type { Terminal } from "../terminal.ts";
import { storedFormats } from "../../model/version.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { linesName, manifestName, Tally, type Manifest } from "./backup-file.ts";
import { Cluster } from "./cluster.ts";
import { copyOut, keysOf, writeToStandardOutput, type Copying } from "./copy-out.ts";
import { againIfLost, holding, takeCut, tellAbsent } from "./cut.ts";
import { PartFile } from "./part-file.ts";
import { tellLeftOut, UnfinishedKeys } from "./unfinished-keys.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [folder = "-"] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  if (folder === "-") {
    const manifest = await copy({ cluster, terminal, write: writeToStandardOutput });
    await writeToStandardOutput(Buffer.from(textOf(manifest)));
    tellAbsent(manifest, terminal);
    return tellLeftOut(manifest, terminal);
  }
  const manifest = await againIfLost(terminal, () => copyToFolder(folder, cluster, terminal));
  await writeFile(path.join(folder, manifestName), textOf(manifest));
  terminal.result(manifest, () => `${keysOf(manifest.keys)} in ${folder}, as of ${manifest.at!}`);
  tellAbsent(manifest, terminal);
  return tellLeftOut(manifest, terminal);
};

async function copyToFolder(
  folder: string,
  cluster: Cluster,
  terminal: Terminal,
): Promise<Manifest> {
  const file = await begin(folder);
  try {
    const manifest = await copy({ cluster, terminal, write: (lines) => file.append(lines) });
    await file.finish();
    return manifest;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/**
 * Writes a backup line for each key in the cluster, and returns the backup's manifest.
 * @throws CutLost if a node loses its part of the snapshot
 */
async function copy({ cluster, terminal, write }: Omit<Copying, "wanted">): Promise<Manifest> {
  const begunAt = new Date().toISOString();
  const cut = await takeCut(cluster);
  const tally = new Tally();
  const unfinished = new UnfinishedKeys();
  const read = (): Promise<number> =>
    copyOut({
      cluster,
      terminal,
      wanted: {
        form: "images",
        functions: [],
        partition: 0,
        after: "",
        unfinished,
        cut,
      },
      write: (lines) => {
        tally.add(lines);
        return write(lines);
      },
    });
  const keys = await holding(cluster, cut, read);
  const { absent } = cut;
  const { bytes, pendingSends } = tally;
  return {
    format: storedFormats.backup,
    at: cut.at,
    ...(absent.length > 0 && { absent }),
    ...unfinished.leftOut,
    cluster: cluster.name,
    begunAt,
    endedAt: new Date().toISOString(),
    keys,
    pendingSends,
    bytes,
    sha256: tally.sha256(),
  };
}

function textOf(manifest: Manifest): string {
  return `${JSON.stringify(manifest)}\n`;
}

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
