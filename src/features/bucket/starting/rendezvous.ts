/**
 * Lets nodes find each other that need company to create a cluster, and have no join addresses. The
 * head lists none of them yet, so each leaves an object that is named after its address.
 */
import type { Runtime } from "../../../runtime/feature.ts";
import type { Archive } from "../archive.ts";

const folder = "waiting/";

export class Rendezvous {
  readonly #runtime: Runtime;
  readonly #archive: Archive;
  #keys: string[] = [];

  constructor(runtime: Runtime, archive: Archive) {
    this.#runtime = runtime;
    this.#archive = archive;
  }

  /** Dials the nodes that wait, and adds this one if it is missing. */
  async attend(): Promise<void> {
    const { self, cluster, dial } = this.#runtime;
    const own = folder + Buffer.from(cluster.members.get(self)!.address).toString("base64url");
    this.#keys = [];
    for await (const keys of this.#archive.list(folder)) this.#keys.push(...keys);
    for (const key of this.#keys) {
      const address = Buffer.from(key.slice(folder.length), "base64url").toString();
      if (/^wss?:\/\//.test(address)) dial(address);
    }
    if (this.#keys.includes(own)) return;
    this.#keys.push(own);
    await this.#archive.put(own, Uint8Array.of(0));
  }

  /** Removes all entries, because some may be of dead nodes. Those that still wait add theirs again. */
  async clear(): Promise<void> {
    await Promise.allSettled(this.#keys.splice(0).map((key) => this.#archive.delete(key)));
  }
}
