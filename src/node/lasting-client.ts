/**
 * The client that a library takes from the `ctx` of a route or of `auth`, and keeps. It belongs to no request.
 * One instance of the library serves both kinds of code, and in a test all nodes, so the client looks at
 * each call whose code is running.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { createHandle, type HandleCall } from "../definition/calling/handle.ts";
import type { LatticeNode } from "./lattice-node.ts";

/** The key of that client in a `ctx`. It is registered, because deployed code has its own copy of the library. */
export const lastingClient = Symbol.for("latticework.lastingClient");

/** Makes a call for the route or the `auth` that is running. */
export type Host = (call: HandleCall) => Promise<unknown>;

export const currentHost = new AsyncLocalStorage<Host>();

const clients = new WeakMap<LatticeNode, object>();

/** @param node makes the calls of code that runs outside any route and any `auth` */
export function lastingClientOf(node: LatticeNode): object {
  return clients.getOrInsertComputed(node, makeClient);
}

function makeClient(node: LatticeNode): object {
  const call: Host = (made) => currentHost.getStore()?.(made) ?? callOn(node, made);
  return {
    get: (functionName: string, key: string) =>
      createHandle({ functionName, key, call, watch: node.reader.watch }),
  };
}

/** Makes a trusted call. */
export function callOn(node: LatticeNode, call: HandleCall): Promise<unknown> {
  return node.parts.caller.sourceOf(call.functionName, call.key, {}).call(call);
}
