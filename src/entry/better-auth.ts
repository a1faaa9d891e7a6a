/**
 * `latticework/better-auth`: keeps the users and sessions of Better Auth in the cluster.
 *
 * @module
 */
// This lets a user's compiler name the types that come from another entry point.
export type {} from "./main.ts";

export { latticeworkAdapter, type AuthHost } from "../better-auth/adapter.ts";
export { authFunctions, authServer, userOf, type AuthFunctions } from "../better-auth/functions.ts";
export type { AuthUser } from "../better-auth/profile.ts";
