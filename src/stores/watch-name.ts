/** Tells which watch a source asks for while there is no client to ask. */
import type { Client } from "../client/client.ts";
import { searcherOf } from "../client/searcher.ts";
import { handleOf, type HandleCallee } from "../definition/calling/handle.ts";
import type { Watch } from "../definition/calling/watch.ts";
import { checkKey } from "../model/names.ts";
import { valueId } from "./guess.ts";
import type { PagesSource } from "./watch-store.ts";

const callee: HandleCallee = {
  call: () => new Promise(() => {}),
  watch: (request) => ({ request }) as unknown as Watch<unknown>,
};

/**
 * Runs a source with a stand-in for a client, which sends nothing. Returns a text that is equal for
 * equal watches, or `undefined` if the source skips or throws.
 */
export function watchName<F>(source: PagesSource<F, unknown>): string | undefined {
  const standIn = {
    ...searcherOf<F>(callee),
    get(functionName: string, key: string) {
      checkKey(key);
      return handleOf(callee, functionName, key);
    },
    status: () => ({ connected: true, principal: "the user" }),
  };
  try {
    const watch = source(standIn as unknown as Client<F>, undefined);
    return watch ? valueId(watch.request) : undefined;
  } catch {
    // A source may need a browser. A real mistake is thrown again when there is a client.
    return undefined;
  }
}
