/** Clients whose option `fetch` plays a proxy. */
import assert from "node:assert/strict";
import { httpClient, type HttpClientOptions, type LatticeError } from "../../../src/entry/http.ts";
import type { Shop } from "./shop.ts";

export type Fetch = NonNullable<HttpClientOptions["fetch"]>;

let hostCount = 0;
/** A process remembers what it has learned about an address, so each test takes its own. */
export const newHost = () => `proxy-${++hostCount}.test`;
export const counterBehind = (fetch: Fetch, options: Partial<HttpClientOptions> = {}) =>
  httpClient<Shop>({ nodes: [`http://${newHost()}`], fetch, ...options }).get("counter", "a");
export const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => assert.fail("it succeeded"),
    (error: unknown) => error as LatticeError,
  );
export const page = (status: number, headers = {}) =>
  new Response("<h1>Sorry", { status, headers });
export const never = () => new Promise<never>(() => {});
