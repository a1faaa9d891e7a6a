import assert from "node:assert/strict";

/** Reads from a node's metrics how many searches and queries it has answered for other primaries. */
export async function localReads(address: string): Promise<{ searches: number; queries: number }> {
  const page = await (await fetch(`${address.replace("ws", "http")}/metrics`)).text();
  const count = (what: string): number => {
    const [, value] = new RegExp(`^latticework_${what}_local_total (\\d+)$`, "m").exec(page) ?? [];
    assert.ok(value !== undefined, `the node has no metric of its local ${what}`);
    return Number(value);
  };
  return { searches: count("searches"), queries: count("queries") };
}
