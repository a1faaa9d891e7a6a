/**
 * Finds the messages that sinks have set aside, by asking each of their keys. A sink's key exists only
 * while it holds messages. The board of connectors would be cheaper to read, but it lacks a key for
 * half a minute after a failover, and in a held cluster.
 */
import type { Handle } from "../../definition/calling/handle.ts";
import { connectorKindOf } from "../../definition/connector.ts";
import type { FunctionDefinition } from "../../definition/function-definition.ts";
import type { Shape } from "../../definition/kinds.ts";
import type { SearchPage } from "../../definition/search.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { anybody } from "../../runtime/clients/access.ts";
import { searchOperation } from "../../model/readings.ts";

const pageLength = 256;
const timeoutMs = 5_000;

export interface SetAside {
  readonly key: EntityName;
  readonly count: number;
  readonly problem: string;
}

/** The part of what `defineSink` returns that operators use. */
type Sink = FunctionDefinition<
  Shape,
  Record<"resend" | "discard", (ctx: never) => void>,
  { readonly status: (ctx: never) => { readonly setAside?: number; readonly problem: string } }
>;

export function sinkOf(node: LatticeNode, name: EntityName): Handle<Sink> {
  const { functionName, key } = splitEntityName(name);
  return node.get<Sink>(functionName, key);
}

/** Returns the names of the sinks that a function, a `function/key` or "" covers. */
export function sinksIn({ registry }: LatticeNode, target: string): readonly string[] {
  return registry.names
    .filter((name) => target === "" || name === target.split("/", 1)[0])
    .filter((name) => connectorKindOf(registry.find(name).definition) === "sink");
}

/**
 * Returns the keys with such messages, by name, the sinks that were not read in time, and the number
 * of other keys that cannot publish.
 */
export async function setAsideOf(node: LatticeNode, target: string, patienceMs: number) {
  const { clock } = node.parts.foundation.platform;
  const until = clock.now() + patienceMs;
  const found: SetAside[] = [];
  const unreadSinks: string[] = [];
  let stalledCount = 0;
  const ask = async (key: EntityName): Promise<void> => {
    const { setAside, problem } = await sinkOf(node, key).with({ timeoutMs }).status();
    if (setAside !== undefined) found.push({ key, count: setAside, problem });
    else if (problem !== "") stalledCount += 1;
  };
  const read = async (sink: string): Promise<void> => {
    try {
      for await (const keys of target.includes("/") ? [[target]] : keyPages(node, sink)) {
        if (clock.now() > until)
          throw new LatticeError("deadline_exceeded", "the sink has too many keys to read in time");
        await Promise.all(keys.map(ask));
      }
    } catch (error) {
      if (!(error instanceof LatticeError) || error.code === "invalid_argument") throw error;
      unreadSinks.push(sink);
    }
  };
  await Promise.all(sinksIn(node, target).map(read));
  return { found: found.toSorted((a, b) => (a.key < b.key ? -1 : 1)), unreadSinks, stalledCount };
}

async function* keyPages(node: LatticeNode, functionName: string): AsyncGenerator<EntityName[]> {
  const asking = { functionName, principal: anybody, timeoutMs };
  for (let start = {}; ;) {
    const search = { type: "keys", where: {}, options: { limit: pageLength, ...start } };
    const { requests } = node.parts;
    const page: SearchPage<string> = await requests.ask(
      node.identity.id,
      searchOperation,
      search,
      asking,
    );
    yield page.items.map((key) => entityName(functionName, key));
    if (!page.hasMore) return;
    start = { after: page.items.at(-1) };
  }
}
