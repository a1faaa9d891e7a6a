/**
 * `latticework/http`: a client that needs only `fetch`, for server components, actions and
 * stateless functions on any platform.
 *
 * @module
 */
// This lets a user's compiler name the types that come from another entry point.
export type {} from "./main.ts";

export { httpClient, type HttpClient, type HttpClientOptions } from "../client/http/http-client.ts";
export type { HttpCallOptions } from "../definition/calling/call-options.ts";
export type { HttpHandle, HttpHandleMembers } from "../definition/calling/handle.ts";
export type { HttpSearcher } from "../definition/search.ts";
export { LatticeError } from "../model/error.ts";
