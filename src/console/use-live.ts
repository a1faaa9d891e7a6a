/** A state or the result of a query as it changes, with what has changed. */
import { changesMax, changesOf, type Change } from "../views/changes.ts";
import { follow } from "./requests.ts";
import { useSource, type Asked } from "./use-source.ts";

export interface Live {
  readonly state: unknown;
  /** From the state before. */
  readonly changes: readonly Change[];
  /** With the time of their arrival, the newest first. */
  readonly log: readonly (Change & { readonly at: number })[];
}

const againMs = 2_000;

export function useLive(path: string): Asked<Live> {
  return useSource(path, compared, againMs);
}

async function* compared(path: string, signal: AbortSignal): AsyncGenerator<Live> {
  let live: Live | undefined;
  for await (const state of follow(path, signal)) {
    const changes = live === undefined ? [] : changesOf(live.state, state);
    const news = changes.map((change) => ({ ...change, at: Date.now() }));
    live = { state, changes, log: [...news, ...(live?.log ?? [])].slice(0, changesMax) };
    yield live;
  }
}
