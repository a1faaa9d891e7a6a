/** What a process of a bench and the one that started it say to each other by IPC. */
import type { SubjectName } from "./subjects.ts";
import type { Load, LoadResult, Timing } from "./load.ts";

export interface HostArguments {
  readonly role: "server" | "client";
  readonly subject: SubjectName;
  /** Servers that run already; for a client all of them. */
  readonly addresses: readonly string[];
  /** The file of functions that is measured, if the subject is a user's own. */
  readonly functionsFile?: string | undefined;
  /** Whether a subject that loads data should load little. */
  readonly smoke?: boolean;
}

export type HostRequest =
  | { readonly type: "sample" }
  | { readonly type: "processor-time" }
  /** Of a server: what it holds in memory once garbage is gone. */
  | { readonly type: "memory" }
  /** Asks a server for its event loop's longest block since the last such request. */
  | { readonly type: "block" }
  /** Of a server: whether it leads a key. */
  | { readonly type: "leads"; readonly key: string }
  /** Of a client: its servers have ended, and others have taken their place. */
  | { readonly type: "connect"; readonly addresses: readonly string[] }
  /** Of a client: does what has to be done before this load is measured. */
  | { readonly type: "prepare"; readonly load: Load }
  | { readonly type: "run"; readonly load: Load; readonly timing: Timing }
  | { readonly type: "finish" }
  /** Asks a client to verify what its last run has left. */
  | { readonly type: "check" }
  /** Asks a client to verify all data, after its last run. */
  | { readonly type: "audit" }
  | { readonly type: "end" };

export type HostReport =
  | { readonly type: "sample"; readonly answers: readonly unknown[] }
  /** `address` is "" for a client. */
  | { readonly type: "ready"; readonly address: string }
  /** Used by this process so far, microseconds. */
  | { readonly type: "processor-time"; readonly us: number }
  | { readonly type: "memory"; readonly bytes: number }
  | { readonly type: "block"; readonly ms: number }
  | { readonly type: "leads"; readonly leads: boolean }
  /** It has connected or prepared. */
  | { readonly type: "done" }
  | { readonly type: "result"; readonly result: LoadResult }
  /** A request could not be carried out. */
  | { readonly type: "failed"; readonly message: string };
