/** Adds instants to a prefix, each on top of the one that the head names. */
import { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Backups } from "../backup/feature.ts";
import type { Archive } from "./archive.ts";
import type { ClusterHead } from "./cluster-head.ts";
import type { Instant, SavedObject } from "./format/instant.ts";
import type { Parent } from "./next-instant.ts";
import { isUnchangedSince, saveCut } from "./save-cut.ts";
import type { Survey } from "./survivors.ts";

/** The coordinator checks this often that the store still has the objects of the newest instant. */
const checkMs = 3_600_000;

export class Chain {
  readonly #runtime: Runtime;
  readonly #backups: Backups;
  readonly #archive: Archive;
  readonly #head: ClusterHead;
  /** The newest committed instant that this node knows. */
  parent: Parent | undefined;
  #checkedAt: number | undefined;

  constructor(runtime: Runtime, backups: Backups, archive: Archive, head: ClusterHead) {
    this.#runtime = runtime;
    this.#backups = backups;
    this.#archive = archive;
    this.#head = head;
  }

  /**
   * Commits an instant if anything has changed, and returns the cluster time up to which all is saved.
   * @param isLast whether to close the head
   * @param survivors the copies to save, if no normal cut is possible
   */
  async save(isLast: boolean, survivors?: Survey): Promise<number> {
    const { generation, instant: parentKey } = this.#head.current ?? (await this.#head.change());
    let newest = await this.#readParent(parentKey);
    let currentAt = this.#runtime.clusterNow();
    const lost = newest === undefined ? [] : await this.#lostObjects(newest.instant, isLast);
    if (
      newest === undefined ||
      lost.length > 0 ||
      !(await isUnchangedSince(this.#runtime, newest.instant))
    ) {
      const how = { generation, isAside: false, lost, survivors };
      const instant = await saveCut(this.#runtime, this.#backups, newest, how);
      newest = { key: await this.#archive.writeInstant(instant), instant };
      currentAt = instant.at;
    }
    if (isLast || newest !== this.parent) await this.#commit(parentKey, newest, isLast);
    return currentAt;
  }

  async #readParent(key: string | undefined): Promise<Parent | undefined> {
    if (key === undefined) this.parent = undefined;
    else if (key !== this.parent?.key)
      this.parent = { key, instant: await this.#archive.readInstant(key) };
    return this.parent;
  }

  /** Looks for objects that someone has deleted, now and then and before the last instant. */
  async #lostObjects(instant: Instant, isLast: boolean): Promise<readonly SavedObject[]> {
    const { clock, logger } = this.#runtime.platform;
    const archive = this.#archive;
    this.#checkedAt ??= clock.now();
    if (!isLast && clock.now() < this.#checkedAt + checkMs) return [];
    const lost = await archive.lostObjects(instant);
    // Until the repair has succeeded, every attempt checks again.
    if (lost[0] === undefined) this.#checkedAt = clock.now();
    else logger.warn(`${archive.url}/${lost[0].key} has vanished: saving its keys again`);
    return lost;
  }

  async #commit(parentKey: string | undefined, newest: Parent, isLast: boolean): Promise<void> {
    await this.#head.change(({ instant, oldestAt = newest.instant.at }) => {
      if (instant !== parentKey)
        throw new LatticeError("unavailable", "another node has saved an instant meanwhile");
      return { format: newest.instant.format, instant: newest.key, oldestAt, isClosed: isLast };
    });
    this.parent = newest;
    this.#head.hasEnded ||= isLast;
  }
}
