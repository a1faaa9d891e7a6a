/** An offline client's storage in the browser, and the locks through which tabs share it. */
import { openDB, type DBSchema, type IDBPDatabase } from "idb";
import type { HandleCall } from "../../definition/calling/handle.ts";
import { LatticeError } from "../../model/error.ts";
import type { TableMessage } from "../../wire/messages.ts";
import type { CopyHead, CopyRecord } from "../documents/local-copy.ts";
import type { User } from "../identity.ts";

/** A stored call or copy. Those of releases before 0.5.0 have no user until `storeUser` adds one. */
interface Owned {
  readonly user?: User;
}

export interface KeptCall extends Owned {
  /** The call's position in the queue, assigned by IndexedDB. */
  readonly number?: number;
  readonly id: string;
  readonly call: HandleCall;
  /** Whether the call was made before any node had confirmed that `user` was the client's user. */
  readonly isUserAssumed?: boolean;
  /** The wall-clock time of the first attempt that may have run, stored before it is sent. */
  readonly sentAt?: number | undefined;
  /** The total time spent on refused attempts of this call, including the pauses after them. */
  readonly refusedMs?: number;
}

export interface KeptCopy extends Owned {
  readonly id: string;
  readonly functionName: string;
  readonly key: string;
  readonly head: CopyHead;
  readonly writtenAt: number;
  readonly unsavedCount: number;
}

interface Schema extends DBSchema {
  /** The routing table, and the user who was last connected. */
  cluster: { key: "table" | "user"; value: TableMessage | User };
  calls: { key: number; value: KeptCall };
  copies: {
    key: string;
    value: KeptCopy;
    indexes: { entity: string[]; functionName: string; unsavedCount: number };
  };
  /** The records of document copies, keyed by copy id and position. */
  records: { key: [string, number]; value: CopyRecord };
}

export type Database = IDBPDatabase<Schema>;

/** The IndexedDB schema version. Databases of earlier versions must still open. */
const formatVersion = 1;

/** The browser globals used here, which the types of Node.js lack. */
const browser = globalThis as unknown as {
  readonly indexedDB?: unknown;
  readonly IDBKeyRange: { bound<K>(lower: K, upper: K): K };
  readonly navigator?: {
    readonly locks?: {
      request(name: string, options: object, hold: (lock: unknown) => unknown): Promise<unknown>;
    };
  };
};

/**
 * Opens the client's IndexedDB database.
 * @throws LatticeError `failed_precondition` if storage or Web Locks are unavailable
 */
export async function openDatabase(name: string): Promise<Database> {
  if (browser.indexedDB === undefined || browser.navigator?.locks === undefined) {
    throw new LatticeError(
      "failed_precondition",
      "connect: offline needs a browser, and a page of https or localhost",
    );
  }
  return openDB<Schema>(name, formatVersion, {
    upgrade(database) {
      database.createObjectStore("cluster");
      database.createObjectStore("calls", { keyPath: "number", autoIncrement: true });
      database.createObjectStore("records");
      const copies = database.createObjectStore("copies", { keyPath: "id" });
      copies.createIndex("entity", ["functionName", "key"]);
      copies.createIndex("functionName", "functionName");
      copies.createIndex("unsavedCount", "unsavedCount");
    },
  }).catch(storageFailed);
}

/** Stores who is connected. The first user of a store gets all that it holds without a user. */
export async function storeUser(database: Database, user: User): Promise<void> {
  const transaction = database.transaction(["cluster", "calls", "copies"], "readwrite");
  const cluster = transaction.objectStore("cluster");
  const claim = async (): Promise<void> => {
    const isFirst = (await cluster.get("user")) === undefined;
    await cluster.put(user, "user");
    for (const name of isFirst ? (["calls", "copies"] as const) : []) {
      const store = transaction.objectStore(name);
      for (const kept of await store.getAll())
        if ((kept.user?.id ?? kept.user?.subject) === undefined) await store.put({ ...kept, user });
    }
  };
  await Promise.all([claim(), transaction.done]);
}

export function storageFailed(cause: unknown): never {
  const message = `the browser's storage cannot be used (${String(cause)}): make room, or connect without offline`;
  throw new LatticeError("failed_precondition", message, { cause });
}

/**
 * Commits a transaction explicitly, because the page may close before it would commit by itself.
 */
export function committed(transaction: {
  readonly done: Promise<void>;
  commit?(): void;
}): Promise<void> {
  transaction.commit?.();
  return transaction.done;
}

/** Returns the inclusive IndexedDB key range from `lower` to `upper`. */
export function between<K>(lower: K, upper: K): K {
  return browser.IDBKeyRange.bound(lower, upper);
}

/**
 * Takes a Web Lock, which is held at most until the page closes.
 * @returns a function that releases it, or `undefined` if the lock is taken
 */
export function tryLock(name: string): Promise<(() => Promise<unknown>) | undefined> {
  return new Promise((resolve, reject) => {
    const held = browser.navigator!.locks!.request(name, { ifAvailable: true }, (lock) => {
      if (lock === null) {
        resolve(undefined);
        return;
      }
      return new Promise<void>((release) => {
        resolve(() => {
          release();
          return held;
        });
      });
    });
    held.catch(reject);
  });
}
