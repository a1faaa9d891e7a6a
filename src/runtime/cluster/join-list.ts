/** Counts the nodes that a node's join addresses stand for, and how many of them it has reached. */
import type { NodeId } from "../../model/ids.ts";
import type { Links } from "../links/links.ts";

export interface JoinListOptions {
  readonly addresses: readonly string[];
  /** Expands an address into those of the machines behind it. It never rejects. */
  readonly resolve: ((address: string) => Promise<readonly string[]>) | undefined;
  readonly links: Pick<Links, "advertiserOf" | "nodeAt">;
}

export interface Attendance {
  /** The listed nodes that are linked, including this node if it is listed. */
  readonly present: ReadonlySet<NodeId>;
  /** The addresses that lead to none of those. Each counts as one absent node. */
  readonly absent: readonly string[];
}

export class JoinList {
  readonly #options: JoinListOptions;
  /** What each address stood for at the last lookup. */
  readonly #behind = new Map<string, readonly string[]>();
  readonly #resolving = new Set<string>();

  constructor(options: JoinListOptions) {
    this.#options = options;
  }

  get attendance(): Attendance {
    const all = this.#options.addresses.map((address) => this.#attendanceAt(address));
    return {
      present: new Set(all.flatMap(({ present }) => [...present])),
      absent: [...new Set(all.flatMap(({ absent }) => absent))],
    };
  }

  /** Looks all names up again, because machines appear in DNS one by one. */
  refresh(): void {
    const { addresses, resolve } = this.#options;
    for (const address of addresses) {
      if (resolve === undefined || this.#resolving.has(address)) continue;
      this.#resolving.add(address);
      void resolve(address).then((behind) => {
        this.#resolving.delete(address);
        this.#behind.set(address, behind);
      });
    }
  }

  #attendanceAt(address: string): Attendance {
    const behind = this.#behind.get(address) ?? [];
    // A name that a node advertises is that one node, however many IP addresses it has.
    if (behind.length === 0 || this.#options.links.advertiserOf(address) !== undefined)
      return this.#count([address]);
    // A machine may have an address of each IP version, and listen on only one of them.
    const v6 = this.#count(behind.filter((each) => each.includes("[")));
    const v4 = this.#count(behind.filter((each) => !each.includes("[")));
    const lead = v6.present.size - v4.present.size || v6.absent.length - v4.absent.length;
    return lead > 0 ? v6 : v4;
  }

  #count(addresses: readonly string[]): Attendance {
    const nodes = addresses.map((address) => this.#options.links.nodeAt(address));
    return {
      present: new Set(nodes.filter((node) => node !== undefined)),
      absent: addresses.filter((_, at) => nodes[at] === undefined),
    };
  }
}
