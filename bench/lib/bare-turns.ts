/** Turns of a counter without a cluster around them, for micro benches. */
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
import { allFeatures } from "../../src/node/features.ts";
import type { Runtime } from "../../src/runtime/feature.ts";
import { MapStore } from "./map-store.ts";

const counter = defineFunction({
  acks: 1,
  state: { count: crdt.counter() },
  handlers: {
    increment(ctx): number {
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
    async incrementLater(ctx): Promise<number> {
      await Promise.resolve();
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
  },
  queries: { count: ({ state }) => state.count.value },
});

export function countingRuntime(features = allFeatures): Runtime {
  const platform = nodePlatform({ logLevel: "silent" });
  platform.close();
  const services = {
    registry: new Registry({ counter }),
    store: new MapStore(),
    calls: { ask: () => assert.fail("nobody asks here") },
    values: { encode: encodeValue, decode: decodeValue },
    platform,
    settings: turnSettingsDefault,
  };
  return bareRuntime(services, {}, features);
}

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

/** @param number 0 for an unprotected call */
export function request(key: string, operation: string, number: number, now: number): TurnRequest {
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
