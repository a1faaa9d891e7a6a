/**
 * A session's id is a hash of its token, unless the site makes its own ids. A check then goes straight to
 * the session's key. Any other session is found by its claim, which takes a majority of another key.
 */
import type { BetterAuthOptions } from "better-auth";
import { hashOf } from "./rows.ts";

export function sessionIdOf({ advanced }: BetterAuthOptions, token: unknown): string | undefined {
  const generateId = advanced?.database?.generateId;
  if (typeof token !== "string" || typeof generateId === "function") return undefined;
  const hash = hashOf("session", token);
  if (generateId !== "uuid") return hash;
  return hash.replace(/(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-8$4-");
}
