/** The names and members that version 0.5.0 added to the record of 0.4.0. It passes when it compiles. */
import * as main from "latticework";
import type * as client from "latticework/client";
import * as http from "latticework/http";
import type * as node from "latticework/node";
import type * as react from "latticework/react";
import type * as testing from "latticework/testing";

export type { AskMembers, HandleMembers, Omittable, OtherParts, QueriesOf, QueryName, RecordKind, RecordOf, RecordView, Transactional, Words } from "latticework";
export type { HttpClient, HttpClientOptions, HttpHandle, HttpHandleMembers, HttpSearcher } from "latticework/http";
export type { AuthOption, SplitRisk } from "latticework/node";
export type { ClientProviderProps, ConnectionResult } from "latticework/react";

const box = main.defineFunction({ state: { count: main.crdt.counter() } });
type Functions = { box: typeof box };

type Has<T, _Names extends keyof T> = T;
type Takes<T, _Values extends T> = T;

export type Members = [
  Has<main.LatticeError, "reason">,
  Has<client.ClientStatus, "principal" | "refusal">,
  Takes<client.ClientEvent["type"], "user-changed">,
  Takes<client.ConnectOptions["auth"], null | (() => Promise<string | null>)>,
  Has<http.HttpClientOptions, "nodes" | "auth" | "headers" | "fetch">,
  Has<http.HttpClient<Functions>, "get" | "find" | "total" | "keys" | "queryMany" | "holderOf">,
  Has<node.NodeOptions<Functions>, "onSplitRisk">,
  Takes<node.NodeOptions<Functions>["auth"], () => null>,
  Has<react.ClientProviderProps<Functions>, "client" | "connect" | "user" | "onUserChange">,
  Has<react.ConnectionResult, "status">,
  Has<Parameters<typeof testing.createTestCluster<Functions>>[0], "acks" | "dataDir">,
];

/** A project's defaults, as a module of the project exports them. */
export const define = main.defineFunction.with({ whenSplit: "refuse" });
export const definePatiently: typeof main.defineFunction = define.with({ deadlineMs: 60_000 });
export const { with: withDefaults } = main.defineFunction;
export type Defaults = Parameters<typeof main.defineFunction.with>[0];
export type Define = ReturnType<typeof main.defineFunction.with>;

/** What is there when a program runs. */
export const values: unknown[] = [main.transaction, main.words, main.crdt.record, main.defineFunction.with, http.httpClient, http.LatticeError];
