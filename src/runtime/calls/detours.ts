/**
 * Finds a way to each living member to which this node has no link: a third node that has links to
 * both, and passes requests on. Asking for the member's partitions tests that way, and replaces the
 * announcements that cannot arrive.
 */
import { isLive, type Member } from "../../membership/member.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Logger } from "../../platform/platform.ts";
import type { PrimariesMessage } from "../../wire/messages.ts";
import type { Links } from "../links/links.ts";
import type { RequestName } from "../operations.ts";

/** Asks a node which partitions it leads. */
export const leadsRequest: RequestName<null, PrimariesMessage["entries"]> = "(leads)";
/** How many nodes are tried as the way in one second. */
const triesMax = 3;
/** A link that has been missing for this many seconds is reported. New links take a moment. */
const reportAfterLooks = 5;
const advice = "check the network and the firewall between the two";

export interface DetoursOptions {
  readonly self: NodeId;
  readonly logger: Logger;
  readonly links: Pick<Links, "link" | "upLinks">;
  members(): Iterable<Member>;
  /** Sends `leadsRequest` to a node by way of another. */
  probe(node: NodeId, via: NodeId): Promise<PrimariesMessage["entries"]>;
  heard(node: NodeId, entries: PrimariesMessage["entries"]): void;
  /** Is called when a node without a link can be reached after all, and when that ends. */
  changed(node: NodeId, isReached: boolean): void;
}

interface Gap {
  via: NodeId | undefined;
  lookCount: number;
  isProbing: boolean;
  isReported: boolean;
}

export class Detours {
  readonly #options: DetoursOptions;
  /** The living members to which there is no link. */
  readonly #gaps = new Map<NodeId, Gap>();

  constructor(options: DetoursOptions) {
    this.#options = options;
  }

  /** The nodes that can be reached only by a detour. */
  get nodes(): NodeId[] {
    return [...this.#gaps.keys()].filter((node) => this.via(node) !== undefined);
  }

  /** The links that have been broken for a while, in words for operators. */
  get report(): { nodes: NodeId[]; problem: string; advice: string } | undefined {
    const nodes = this.nodes.filter((node) => this.#gaps.get(node)!.isReported);
    if (nodes.length === 0) return undefined;
    return { nodes, problem: nodes.map((node) => this.#describe(node)).join("; "), advice };
  }

  /** Returns the node that passes requests on to `node`, if they need one and there is one. */
  via(node: NodeId): NodeId | undefined {
    const { links } = this.#options;
    const via = this.#gaps.get(node)?.via;
    return via !== undefined && !links.link(node) && links.link(via) ? via : undefined;
  }

  /** Call this once a second. */
  look(): void {
    const { self, links } = this.#options;
    const unlinked = new Set<NodeId>();
    for (const member of this.#options.members())
      if (member.id !== self && isLive(member) && !links.link(member.id)) unlinked.add(member.id);
    for (const [node, gap] of this.#gaps) if (!unlinked.has(node)) this.#close(node, gap);
    for (const node of unlinked) {
      const gap = this.#gaps.get(node);
      // Most broken links are back within this second.
      if (gap === undefined)
        this.#gaps.set(node, { via: undefined, lookCount: 0, isProbing: false, isReported: false });
      else {
        gap.lookCount += 1;
        if (!gap.isProbing) void this.#probe(node, gap);
      }
    }
  }

  async #probe(node: NodeId, gap: Gap): Promise<void> {
    gap.isProbing = true;
    let found: NodeId | undefined;
    for (const via of this.#candidates(gap)) {
      const entries = await this.#options.probe(node, via).catch(() => undefined);
      if (this.#gaps.get(node) !== gap) return;
      if (entries === undefined) continue;
      this.#options.heard(node, entries);
      found = via;
      break;
    }
    gap.isProbing = false;
    const before = gap.via;
    gap.via = found;
    if (found !== before) this.#options.changed(node, found !== undefined);
    if (this.via(node) === undefined || gap.isReported || gap.lookCount < reportAfterLooks) return;
    gap.isReported = true;
    this.#options.logger.warn(`${this.#describe(node)}: ${advice}`, { peer: node });
  }

  /** The way that worked last, and then a few others, which differ from second to second. */
  #candidates({ via, lookCount }: Gap): NodeId[] {
    const able = [...this.#options.links.upLinks()]
      .filter(({ data }) => data !== undefined)
      .map(({ identity }) => identity.id);
    const from = (lookCount * triesMax) % Math.max(1, able.length);
    const others = [...able.slice(from), ...able.slice(0, from)].filter((node) => node !== via);
    return [...able.filter((node) => node === via), ...others.slice(0, triesMax)];
  }

  #close(node: NodeId, { via, isReported }: Gap): void {
    const { self, links, logger } = this.#options;
    this.#gaps.delete(node);
    if (links.link(node) === undefined) {
      if (via !== undefined) this.#options.changed(node, false);
    } else if (isReported) logger.info(`the link between ${self} and ${node} works again`);
  }

  #describe(node: NodeId): string {
    const link = `the link between ${this.#options.self} and ${node} is broken`;
    return `${link}, so requests go through ${this.via(node)!}`;
  }
}
