/** Runs an application's `auth` under the node's watchdog, and gives it the context that reads the cluster. */
import { mayWrite, type HandleCall, type HandleCallee } from "../definition/calling/handle.ts";
import type { AuthContext } from "../definition/node-client.ts";
import { noop } from "../model/empty.ts";
import { LatticeError } from "../model/error.ts";
import {
  isPassing,
  patienceMs,
  type AuthOption,
  type BoundAuth,
} from "../runtime/clients/access.ts";
import {
  callOn,
  currentHost,
  lastingClient,
  lastingClientOf,
  type Host,
} from "./lasting-client.ts";
import type { LatticeNode } from "./lattice-node.ts";
import { calleesOf, clientOf, type Callees, type Interceptor } from "./node-client.ts";

/** Under this key, a test cluster gives the context a function that is told of each read. */
export const onRead = Symbol("onRead");

export type ObservedContext = AuthContext & { [onRead]?: (read: Promise<unknown>) => void };

/**
 * @param node returns the node, which is created later
 * @param isCutOff whether every read of the cluster fails, as it does in an outage
 */
export function bindAuth(node: () => LatticeNode, auth: AuthOption, isCutOff: boolean): BoundAuth {
  return async (credentials) => {
    const lifetime = { isOver: false };
    const site = { entity: undefined, operation: "[auth]", lifetime } as const;
    const reads = new Reads(node(), isCutOff);
    try {
      const host: Host = (call) => (lifetime.isOver ? callOn(node(), call) : reads.callOf(call));
      const ask = (): ReturnType<AuthOption> =>
        currentHost.run(host, auth, credentials, reads.context);
      const principal = await node().registry.userCode.watch(site, ask);
      if (!principal && reads.outage !== undefined) throw reads.outage;
      return principal;
    } catch (error) {
      throw reads.outage ?? error;
    } finally {
      lifetime.isOver = true;
    }
  };
}

/** The reads of one run of `auth`. */
class Reads implements Interceptor {
  readonly context: ObservedContext;
  /** Is set once the cluster has failed to answer. A refusal may rest on that, so the client must retry. */
  outage: LatticeError | undefined;
  readonly #node: LatticeNode;
  readonly #callees: Callees;

  constructor(node: LatticeNode, isCutOff: boolean) {
    this.#node = node;
    this.#callees = isCutOff ? this.#failing() : calleesOf(node, this);
    const lasting = { [lastingClient]: lastingClientOf(node) };
    this.context = Object.assign(clientOf(this.#callees) as AuthContext, lasting);
  }

  /** Makes a call of the lasting client as if the context had. */
  callOf(call: HandleCall): Promise<unknown> {
    return this.#callees.ofKey(call.functionName, call.key).call(call);
  }

  call(call: HandleCall, perform: HandleCallee["call"]): Promise<unknown> {
    const { functionName, operation, options } = call;
    if (mayWrite(call, this.#node.registry.find(functionName)))
      return Promise.reject(onlyReads(`${functionName} ${operation} is a handler`));
    const timeoutMs = options.timeoutMs ?? patienceMs;
    return this.#noted(perform({ ...call, options: { ...options, timeoutMs } }));
  }

  watch(): never {
    throw onlyReads("it cannot watch");
  }

  #noted(read: Promise<unknown>): Promise<unknown> {
    this.context[onRead]?.(read);
    read.then(noop, (cause: unknown) => {
      const message = "your credentials cannot be checked now: try again";
      if (isPassing(cause)) this.outage = new LatticeError("unavailable", message, { cause });
    });
    return read;
  }

  /** Looks nothing up, because the functions of a release that is being tried are not on the node yet. */
  #failing(): Callees {
    const error = new LatticeError("unavailable", "the cluster cannot be read");
    const callee = { call: () => this.#noted(Promise.reject(error)), watch: () => this.watch() };
    return { nameOf: () => "", ofKey: () => callee, ofSearches: () => callee };
  }
}

function onlyReads(why: string): LatticeError {
  return new LatticeError("invalid_argument", `auth can only run queries and searches: ${why}`);
}
