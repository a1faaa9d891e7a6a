/** The searches of a turn within a transaction, which lock the guard of their function and the keys that they query. */
import type { HandleCall } from "../../definition/calling/handle.ts";
import type { AnyFunction } from "../../definition/function-definition.ts";
import type { Page, SearchInput } from "../../definition/search.ts";
import { checkKey } from "../../model/names.ts";
import { ask } from "../../runtime/context/ask.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { runsQuery } from "./pages/pages.ts";
import { usualSearchOptions } from "../../definition/calling/call-options.ts";

/** How often a page is searched for. After that it may be short, as any page may. */
const searchesMax = 100;

type Item = { readonly key: string; readonly result?: unknown };

/**
 * Runs `queryMany` as one call for each key.
 * @param read runs it as outside a transaction
 */
export async function queryManyLocked(
  turn: Turn,
  runtime: Runtime,
  read: (target: unknown, ...rest: unknown[]) => unknown,
  [target, keys, query, input, options]: readonly unknown[],
): Promise<unknown> {
  // This checks the arguments.
  await read(target, Array.isArray(keys) ? [] : keys, query, input, options);
  for (const key of keys as string[]) checkKey(key);
  const functionName = runtime.registry.nameOf(target as AnyFunction);
  const call = { functionName, operation: query as string, input, options: options ?? {} };
  const mayRead = turn.part?.isRoot === false && turn.part.isOfPage ? "chain" : undefined;
  return Promise.all(
    (keys as string[]).map((key) => ask(turn, runtime, { ...call, key, mayRead })),
  );
}

/** Runs a search under its function's guard. A transaction that only reads can change nothing that a guard protects. */
export async function searchLocked(
  turn: Turn,
  runtime: Runtime,
  call: HandleCall,
  search: (call: HandleCall) => Promise<unknown>,
): Promise<unknown> {
  const { part, operation, deadlineAt } = turn;
  const input = call.input as SearchInput;
  // A partial search must not depend on any one partition, and proves nothing.
  const isPartial = (input.options as { partial?: boolean }).partial === true;
  if (!(part!.isRoot && operation.isQuery) && !isPartial) {
    const remainingMs = deadlineAt - runtime.platform.clock.now();
    const { timeoutMs = remainingMs, signal } =
      call.options === usualSearchOptions ? {} : call.options;
    await part!.calls.guard(call.functionName, {
      timeoutMs: Math.min(timeoutMs, remainingMs),
      signal,
    });
  }
  const hasQuery = input.type === "page" && runsQuery(input);
  return hasQuery ? pageLocked(turn, runtime, call, search) : search(call);
}

/**
 * Reads a page as outside a transaction, and then runs its query again under each key's lock. The
 * first result stands for a key that cannot be locked.
 */
async function pageLocked(
  turn: Turn,
  runtime: Runtime,
  first: HandleCall,
  search: (call: HandleCall) => Promise<unknown>,
): Promise<Page<Item>> {
  const gone = new Set<string>();
  for (let call = first, searchCount = 1; ; searchCount++) {
    const page = (await search(call)) as Page<Item>;
    const goneCount = gone.size;
    const locked = await Promise.all(
      page.items.map((item) => readAgain(turn, runtime, first, item)),
    );
    for (const [at, { key }] of page.items.entries()) if (!locked[at]) gone.add(key);
    const items = locked.filter((item) => item !== undefined);
    const isFinal = gone.size === goneCount && items.length > 0;
    if (isFinal || page.cursor === undefined || searchCount === searchesMax)
      return { ...page, items };
    // If others have changed those keys, later matches move up into the page. If this transaction
    // has, the search finds the same keys again, and must go on behind them.
    if (gone.size === goneCount) call = behind(call, page.cursor);
  }
}

function behind(call: HandleCall, cursor: string): HandleCall {
  const input = call.input as SearchInput;
  return { ...call, input: { ...input, read: { ...(input.read as object), cursor } } };
}

/** Returns an item with the result under its key's lock, or `undefined` if the key no longer matches. */
async function readAgain(
  turn: Turn,
  runtime: Runtime,
  { functionName, input: search, options }: HandleCall,
  item: Item,
): Promise<Item | undefined> {
  const { where = {}, read } = search as SearchInput;
  const { query: operation, input } = read as { readonly query: string; readonly input?: unknown };
  let skipped: "gone" | "unlocked" | undefined;
  const ofPage = { where, skipped: (why: typeof skipped) => void (skipped = why) };
  const { timeoutMs, signal } = options === usualSearchOptions ? {} : options;
  const call = { functionName, key: item.key, operation, input, options: { timeoutMs, signal } };
  const result = await ask(turn, runtime, { ...call, mayRead: "chain", ofPage });
  if (skipped !== undefined) return skipped === "gone" ? undefined : item;
  const { result: _, ...rest } = item;
  return result === undefined ? rest : { ...rest, result };
}
