/** Hooks that poll a path of the node's HTTP API. */
import type { Views } from "../views/views.ts";
import { pathOf, request } from "./requests.ts";
import { useSource, type Asked } from "./use-source.ts";

const viewMs = 2_000;
/** The polling interval for data that rarely changes or is expensive to compute. */
export const seldomMs = 10_000;
/** The request timeout. Without it, a hung node would look like one where nothing changes. */
const patienceMs = 20_000;

export function usePolled<T>(path: string | undefined, everyMs = viewMs): Asked<T> {
  return useSource(path, once<T>, everyMs);
}

export function useView<N extends keyof Views>(
  name: N,
  ...words: readonly string[]
): Asked<Views[N]> {
  return usePolled(pathOf("admin", name, ...words));
}

async function* once<T>(path: string, left: AbortSignal): AsyncGenerator<T> {
  const signal = AbortSignal.any([left, AbortSignal.timeout(patienceMs)]);
  yield (await (await request(path, { signal })).json()) as T;
}
