/** A hook that watches a state or a query result and records its changes. */
import { changesMax, changesOf, type Change } from "../views/changes.ts";
import { follow } from "./requests.ts";
import { useSource, type Asked } from "./use-source.ts";

export interface Live {
  readonly state: unknown;
  /** The differences between the previous state and the current one. */
  readonly changes: readonly Change[];
  /** Recent changes with their arrival times, newest first. */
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
