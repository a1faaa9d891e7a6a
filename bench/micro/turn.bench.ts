/** One turn of a handler on a stored entity: queue, draft, commit, dedupe record; no network. */
import { countingRuntime, request } from "../lib/bare-turns.ts";
import { drawFrom } from "../lib/key-draw.ts";
import type { MicroBench } from "../lib/micro.ts";

export const turn: MicroBench = {
  name: "turn",
  add(bench) {
    const { turns, platform } = countingRuntime();
    const keys = drawFrom(undefined);
    let number = 0;
    bench.add("a handler, protected", () => {
      number += 1;
      turns.submit(request(keys.next(), "increment", number, platform.clock.now()));
    });
    bench.add("a handler, unprotected", () => {
      turns.submit(request(keys.next(), "increment", 0, platform.clock.now()));
    });
    bench.add("a query", () => {
      turns.submit(request(keys.next(), "count", 0, platform.clock.now()));
    });
  },
};
