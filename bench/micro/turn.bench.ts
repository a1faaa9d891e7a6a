/** One turn of a handler on a stored entity: queue, draft, commit, dedupe record; no network. */
import assert from "node:assert/strict";
import { decodeValue, encodeValue } from "../../src/codec/value-bytes.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { EntityAddress } from "../../src/runtime/turns/entity-address.ts";
import { plainMetadata } from "../../src/model/call-metadata.ts";
import { Registry } from "../../src/runtime/registry/registry.ts";
import type { TurnRequest } from "../../src/runtime/turns/turn-request.ts";
import { turnSettingsDefault } from "../../src/runtime/turns/turn-services.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { bareRuntime } from "../../test/support/bare-runtime.ts";
import { drawFrom } from "../lib/key-draw.ts";
import { MapStore } from "../lib/map-store.ts";
import type { MicroBench } from "../lib/micro.ts";

const counter = defineFunction({
  acks: 1,
  state: { count: crdt.counter() },
  handlers: {
    increment(ctx): number {
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
  },
  queries: { count: ({ state }) => state.count.value },
});

export const turn: MicroBench = {
  name: "turn",
  add(bench) {
    const platform = nodePlatform({ logLevel: "silent" });
    platform.close();
    const { turns } = bareRuntime({
      registry: new Registry({ counter }),
      store: new MapStore(),
      calls: { ask: () => assert.fail("nobody asks here") },
      values: { encode: encodeValue, decode: decodeValue },
      platform,
      settings: turnSettingsDefault,
    });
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

const noBytes = new Uint8Array(0);
const timeoutMs = 5_000;

/** Made once for each key, as a node does. */
const addresses = new Map<string, EntityAddress>();

function addressOf(key: string): EntityAddress {
  let address = addresses.get(key);
  if (address === undefined) {
    address = new EntityAddress("counter", key, 0);
    addresses.set(key, address);
  }
  return address;
}

function request(key: string, operation: string, number: number, now: number): TurnRequest {
  return {
    address: addressOf(key),
    operation,
    input: noBytes,
    metadata: {
      ...plainMetadata,
      caller: number === 0 ? "" : "V1StGXR8_Z5jdHi6B-myT",
      number,
      endsAt: now + timeoutMs,
    },
    received: number,
    settled: number,
    retry: false,
    degradedAllowed: false,
    seen: undefined,
    trigger: undefined,
    arrivedAt: now,
    deadlineAt: now + timeoutMs,
    settle(outcome) {
      if (outcome.type !== "ok") throw new Error(`a turn ended with ${outcome.type}`);
    },
  };
}
