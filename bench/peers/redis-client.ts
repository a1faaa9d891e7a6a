/** The part of `ioredis` that the benches use, and connections as its documentation recommends. */
import { requireLibrary } from "./installed.ts";

export interface Redis {
  incr(key: string): Promise<number>;
  xadd(stream: string, id: string, ...fields: string[]): Promise<string>;
  /** Resolves with the number of replicas that have all earlier changes of this connection. */
  wait(replicas: number, timeoutMs: number): Promise<number>;
  function(...words: string[]): Promise<unknown>;
  fcall(name: string, keyCount: number, ...keysAndArguments: string[]): Promise<unknown>;
  hget(key: string, field: string): Promise<string | null>;
  get(key: string): Promise<string | null>;
  set(key: string, value: string | number): Promise<unknown>;
  watch(key: string): Promise<unknown>;
  multi(): Transaction;
  info(section: string): Promise<string>;
  disconnect(): void;
}

interface Transaction {
  set(key: string, value: string | number): Transaction;
  /** `null` when a watched key has changed. */
  exec(): Promise<readonly unknown[] | null>;
}

interface RedisModule {
  readonly Redis: new (options: {
    readonly host: string;
    readonly port: number;
    readonly enableAutoPipelining: boolean;
  }) => Redis;
}

/** @param address `host:port` of a server that this bench started */
export function openRedis(address: string, { pipelining = true } = {}): Redis {
  const { Redis } = requireLibrary("ioredis") as RedisModule;
  const [host = "", port] = address.split(":");
  return new Redis({ host, port: Number(port), enableAutoPipelining: pipelining });
}
