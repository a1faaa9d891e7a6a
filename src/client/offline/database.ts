/** What a client keeps in the browser, and the locks by which its tabs share it. */
import { openDB, type DBSchema, type IDBPDatabase } from "idb";
import type { HandleCall } from "../../definition/calling/handle.ts";
import { LatticeError } from "../../model/error.ts";
import type { TableMessage } from "../../wire/messages.ts";
import type { CopyHead, CopyRecord } from "../documents/local-copy.ts";

export interface KeptCall {
  /** Rises. */
  readonly number?: number;
  readonly id: string;
  readonly call: HandleCall;
  /** Set before it first leaves, by the wall clock. */
  readonly sentAt?: number | undefined;
  /** The time of all attempts that were refused, with the pauses after them. */
  readonly refusedMs?: number;
}

export interface KeptCopy {
  readonly id: string;
  readonly functionName: string;
  readonly key: string;
  readonly head: CopyHead;
  readonly writtenAt: number;
  readonly unsavedCount: number;
}

interface Schema extends DBSchema {
  cluster: { key: "table"; value: TableMessage };
  calls: { key: number; value: KeptCall };
  copies: {
    key: string;
    value: KeptCopy;
    indexes: { entity: string[]; functionName: string; unsavedCount: number };
  };
  /** By copy and position. */
  records: { key: [string, number]; value: CopyRecord };
}

export type Database = IDBPDatabase<Schema>;

/** What is stored with an earlier one must still open. */
const formatVersion = 1;

/** The types of Node.js have none of this. */
const browser = globalThis as unknown as {
  readonly indexedDB?: unknown;
  readonly IDBKeyRange: { bound<K>(lower: K, upper: K): K };
  readonly navigator?: {
    readonly locks?: {
      request(name: string, options: object, hold: (lock: unknown) => unknown): Promise<unknown>;
    };
  };
};

/** @throws LatticeError `failed_precondition` */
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

export function storageFailed(cause: unknown): never {
  const message = `the browser's storage cannot be used (${String(cause)}): make room, or connect without offline`;
  throw new LatticeError("failed_precondition", message, { cause });
}

/** Without waiting for another turn of the page, which may not come. */
export function committed(transaction: {
  readonly done: Promise<void>;
  commit?(): void;
}): Promise<void> {
  transaction.commit?.();
  return transaction.done;
}

/** All keys from one to another. */
export function between<K>(lower: K, upper: K): K {
  return browser.IDBKeyRange.bound(lower, upper);
}

/**
 * Takes a lock that ends with the page, unless somebody holds it.
 * @returns what releases it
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
