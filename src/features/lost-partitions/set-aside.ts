/** Writes the copies of an earlier epoch or an abandoned cluster to the data folder, before they are dropped (rules 20 and 35 of `replication/README.md`). */
import { textEncoder } from "../../codec/utf8.ts";
import { splitEntityName, type PartitionId } from "../../model/ids.ts";
import type { Folder } from "../../platform/folder.ts";
import { isoTime } from "../../platform/iso-time.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Entity } from "../../state/entity.ts";
import { loadYjs } from "../../state/yjs.ts";
import { counted } from "../../views/wording.ts";
import { isLong, slicesOf } from "../backup/lines/long-lines.ts";
import { lineOf } from "../backup/lines/state-lines.ts";
import { entryOf } from "../backup/read-partition.ts";
import type { AnyEntry } from "../backup/state-entry.ts";
import { claimKeyOf } from "../unique/claims.ts";

const folderName = "set-aside";
const exportEnding = ".jsonl";
/** Exports leave out sends, tasks and events, so a second file has each key as it was stored. */
const imagesEnding = ".images";
const retryMs = 5_000;
/** While files lie there, the node checks this often whether the operator has taken them. */
const listMs = 5_000;
const writeChars = 256 * 1024;

export class SetAside {
  readonly #runtime: Runtime;
  readonly #waiting = new Set<PartitionId>();
  #fileCount = 0;
  #isListing = false;
  /** Why the last attempt to write has failed; "" if it has not. */
  #failure = "";

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get isWriting(): boolean {
    return this.#waiting.size > 0 && this.#failure === "";
  }

  get status(): { readonly problem: string; readonly advice: string } | undefined {
    const path = `${this.#runtime.disk?.folder.path}/${folderName}`;
    if (this.#failure !== "") {
      const problem = `older copies cannot be set aside in ${path}: ${this.#failure}`;
      return { problem, advice: "make room there; the node keeps trying" };
    }
    if (this.#fileCount === 0) return undefined;
    return {
      problem: `${path} holds the old keys of ${counted(this.#fileCount, "partition")}, which the cluster does not have`,
      advice: "take what you need with latticework state import, then move the folder away",
    };
  }

  /** Call this whenever a partition's replica has changed. */
  look(partition: PartitionId): void {
    if (this.#runtime.partitions.replica(partition)?.isSuperseded !== true) return;
    const isIdle = this.#waiting.size === 0;
    this.#waiting.add(partition);
    if (isIdle) this.#runtime.scheduler.after(0, () => void this.#writeAll());
  }

  /** Counts the files, now and for as long as there are any. */
  async list(): Promise<void> {
    const { disk, scheduler } = this.#runtime;
    const entries = await disk?.folder.list(folderName).catch(() => []);
    this.#fileCount = entries?.filter(({ name }) => name.endsWith(exportEnding)).length ?? 0;
    if (this.#fileCount === 0 || this.#isListing) return;
    this.#isListing = true;
    scheduler.after(listMs, () => {
      this.#isListing = false;
      void this.list();
    });
  }

  async #writeAll(): Promise<void> {
    const { partitions, scheduler } = this.#runtime;
    for (const partition of this.#waiting) {
      while (!(await this.#tryToWrite(partition))) await pause(scheduler, retryMs);
      partitions.discard(partition);
      this.#waiting.delete(partition);
    }
    await this.list();
  }

  async #tryToWrite(partition: PartitionId): Promise<boolean> {
    const { disk, platform, partitions, pinLog } = this.#runtime;
    const unpin = pinLog();
    const copy = partitions.replica(partition)!.salvage!.freeze(() => {});
    try {
      const names = copy.names().filter((name) => !name.startsWith(claimKeyOf("")));
      const entities = (): Iterable<Entity | undefined> => glances(copy, names);
      if (names.length > 0 && disk !== undefined)
        await this.#write(disk.folder, partition, entities);
      else if (names.length > 0) {
        const what =
          "an older copy of a partition is dropped, because this node has no data folder";
        platform.logger.warn(what, { partition, keys: names.length });
      }
      this.#failure = "";
    } catch (error) {
      this.#failure = (error as Error).message;
    } finally {
      copy.release();
      unpin?.();
    }
    return this.#failure === "";
  }

  async #write(
    folder: Folder,
    partition: PartitionId,
    entities: () => Iterable<Entity | undefined>,
  ): Promise<void> {
    const runtime = this.#runtime;
    const time = isoTime(runtime.platform.clock.wallNow()).replaceAll(":", "");
    const path = `${folderName}/partition-${partition}-${time}`;
    if (!(await folder.list("")).some(({ name }) => name === folderName))
      await folder.makeFolder(folderName);
    await folder.syncFolder("");
    await this.#writeFile(folder, path + imagesEnding, entities(), (entity) => {
      const { functionName, key } = splitEntityName(entity.name);
      return { function: functionName, key, image: entity.encode().slice() };
    });
    await this.#writeFile(folder, path + exportEnding, entities(), async (entity) => {
      if (entity.documentsIfAny !== undefined) await loadYjs();
      return entity.isReserved ? undefined : entryOf(entity, runtime);
    });
    await folder.syncFolder(folderName);
    const file = `${folder.path}/${path}${exportEnding}`;
    const what =
      "this node's copy of a partition is no part of the cluster's history, and is set aside";
    runtime.platform.logger.warn(what, { partition, file });
  }

  async #writeFile(
    folder: Folder,
    path: string,
    entities: Iterable<Entity | undefined>,
    toEntry: (entity: Entity) => AnyEntry | undefined | Promise<AnyEntry | undefined>,
  ): Promise<void> {
    const { platform, walkPacer } = this.#runtime;
    const unfinished = `${folderName}/unfinished`;
    await folder.remove(unfinished).catch(() => undefined);
    const file = await folder.create(unfinished);
    let text = "";
    const add = async (more: string, charsMin = writeChars): Promise<void> => {
      text += more;
      if (text.length < charsMin) return;
      await file.write([textEncoder.encode(text)]);
      text = "";
    };
    try {
      for (const entity of entities) {
        const entry = entity && (await toEntry(entity));
        if (entry === undefined) continue;
        const slices = isLong(entry) ? slicesOf(entry, platform) : [lineOf(entry)];
        for await (const slice of slices) await add(slice);
        await add("\n");
        if (walkPacer.mustWait()) await walkPacer.wait("");
      }
      await add("", 1);
      await file.sync();
    } finally {
      await file.close();
    }
    await folder.rename(unfinished, path);
  }
}

function* glances(
  copy: { glance(name: string): Entity | undefined },
  names: readonly string[],
): Generator<Entity | undefined> {
  for (const name of names) yield copy.glance(name);
}
