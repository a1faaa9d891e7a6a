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
import { CutLost, holding, takeCut } from "./cut.ts";
import { PartFile } from "./part-file.ts";
import { tellLeftOut, UnfinishedKeys } from "./unfinished-keys.ts";

/** How many times a backup into a folder is attempted if nodes die during it. */
const attemptsMax = 3;

export const run: RunVerb = async (invocation, terminal) => {
  const [folder = "-"] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  if (folder === "-") {
    const manifest = await copy({ cluster, terminal, write: writeToStandardOutput });
    await writeToStandardOutput(Buffer.from(textOf(manifest)));
    tellWhatLacks(manifest, terminal);
    return tellLeftOut(manifest, terminal);
  }
  const manifest = await copyToFolder(folder, cluster, terminal);
  await writeFile(path.join(folder, manifestName), textOf(manifest));
  terminal.result(manifest, () => `${keysOf(manifest.keys)} in ${folder}, as of ${manifest.at!}`);
  tellWhatLacks(manifest, terminal);
  return tellLeftOut(manifest, terminal);
};

async function copyToFolder(
  folder: string,
  cluster: Cluster,
  terminal: Terminal,
): Promise<Manifest> {
  for (let attempt = 1; ; attempt += 1) {
    const file = await begin(folder);
    try {
      const manifest = await copy({ cluster, terminal, write: (lines) => file.append(lines) });
      await file.finish();
      return manifest;
    } catch (error) {
      await file.close();
      if (!(error instanceof CutLost) || attempt === attemptsMax) throw error;
      warn(terminal, `${error.message}; beginning again`);
    }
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

function tellWhatLacks({ absent }: Manifest, terminal: Terminal): void {
  if (absent === undefined) return;
  const lacking = "any calls that were served there without a majority are not included";
  warn(terminal, `no answer from ${absent.join(", ")}: ${lacking}`);
}

function warn(terminal: Terminal, text: string): void {
  terminal.comment(`${terminal.paint("yellow", "●")} ${text}`);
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
