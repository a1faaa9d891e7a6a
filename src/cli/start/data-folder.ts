/** Decides where `latticework start` keeps its data. Only `--in-memory` or a bucket does without a folder. */
import { existsSync, readdirSync } from "node:fs";
import path from "node:path";
import { nodeFolder } from "../../platform/node/node-folder.ts";
import { UsageError } from "../usage-error.ts";
import type { NodeFlags } from "./node-flags.ts";

/** Holds one folder for each node that is started in a directory. */
const parent = "latticework-data";

/**
 * Returns the node's data folder, if it is to have one. The default one is created.
 * @throws UsageError if the flags leave open what counts, or the default folder cannot be created
 */
export async function dataFolderOf(flags: NodeFlags): Promise<string | undefined> {
  const { dataDir, inMemory } = flags;
  if (inMemory === true && dataDir !== undefined)
    throw new UsageError("give either --in-memory or --data-dir (LATTICEWORK_DATA_DIR), not both");
  return inMemory === true ? undefined : (dataDir ?? defaultFolderOf(flags));
}

async function defaultFolderOf(flags: NodeFlags): Promise<string | undefined> {
  const { bucket, from, id, port = "" } = flags;
  const folder = path.join(parent, `node-${encodeURIComponent(id ?? port)}`);
  if (bucket !== undefined && holdsData(folder)) {
    throw new UsageError(
      `${folder} holds the data of an earlier start, which --bucket alone would leave out. Add ` +
        `--data-dir ${folder} to go on with that data, or --in-memory to start from the bucket`,
    );
  }
  if (bucket !== undefined || from !== undefined) return undefined;
  if (id === undefined && Number(port) === 0) return firstFree(folder);
  await create(folder);
  return folder;
}

/** Nothing tells nodes on free ports apart, so each takes the first folder that is not in use. */
async function firstFree(folder: string): Promise<string> {
  for (let number = 1; ; number += 1) {
    const candidate = number === 1 ? folder : `${folder}-${number}`;
    if ((await create(candidate)) === "free") return candidate;
  }
}

/** A start that has failed early leaves only its lock. */
function holdsData(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).some((name) => !name.startsWith("lock"));
}

async function create(name: string): Promise<"free" | "in use"> {
  const folder = nodeFolder(name);
  try {
    await folder.hold();
    return "free";
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "EBUSY") return "in use";
    throw new UsageError(
      `the data folder ${folder.path} cannot be created (${code ?? message}). Name another with ` +
        "--data-dir, or add --in-memory to lose all data when the cluster stops",
    );
  } finally {
    await folder.close();
  }
}
