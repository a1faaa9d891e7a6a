/** Builds the clients that routes and `auth` get. They make the calls, searches and watches of `node.get`. */
import { searches } from "../client/searcher.ts";
import {
  createHandle,
  type HandleCall,
  type HandleCallee,
  type HandleWatch,
} from "../definition/calling/handle.ts";
import type { Watch } from "../definition/calling/watch.ts";
import type { AnyFunction } from "../definition/function-definition.ts";
import type { NodeClient, NodeSearcher } from "../definition/node-client.ts";
import type { Principal } from "../model/principal.ts";
import type { LatticeNode } from "./lattice-node.ts";

/** Sees everything that a client does, and may change or refuse it. Searches count as calls. */
export interface Interceptor {
  /** The user as whom the client acts. The interceptor has to check the grants. */
  readonly principal?: Principal | undefined;
  call(call: HandleCall, perform: HandleCallee["call"]): Promise<unknown>;
  watch(watch: HandleWatch, perform: HandleCallee["watch"]): Watch<unknown>;
}

/** What a client needs of its node. */
export interface Callees {
  nameOf(target: AnyFunction): string;
  ofKey(functionName: string, key: string): HandleCallee;
  ofSearches(): HandleCallee;
}

export function calleesOf(node: LatticeNode, interceptor: Interceptor): Callees {
  const { principal } = interceptor;
  const intercepted = ({ call, watch, operations }: HandleCallee): HandleCallee => ({
    operations,
    call: (made) => interceptor.call(made, call),
    watch: (made) => interceptor.watch(made, watch),
  });
  return {
    nameOf: (target) => node.registry.nameOf(target),
    ofKey: (functionName, key) =>
      intercepted(node.parts.caller.sourceOf(functionName, key, { principal: principal?.id })),
    ofSearches: () => intercepted(node.searchesAs(principal)),
  };
}

/** The members are own properties that need no `this`, so users can spread and destructure the result. */
export function clientOf(callees: Callees): NodeClient {
  let ofSearches: HandleCallee | undefined;
  const search =
    (name: keyof NodeSearcher) =>
    (target: AnyFunction, ...rest: unknown[]): unknown => {
      const run = searches[name] as (...given: unknown[]) => unknown;
      return run((ofSearches ??= callees.ofSearches()), callees.nameOf(target), ...rest);
    };
  return {
    get: (target: AnyFunction, key: string) => {
      const functionName = callees.nameOf(target);
      const { call, watch, operations } = callees.ofKey(functionName, key);
      return createHandle({ functionName, key, operations, call, watch });
    },
    keys: search("keys"),
    find: search("find"),
    total: search("total"),
    queryMany: search("queryMany"),
    holderOf: search("holderOf"),
  } as NodeClient;
}
