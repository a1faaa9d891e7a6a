/// <reference types="vite/client" />
/** Who is signed in, and their connection. A change of user reloads the page, so no data stays. */
import { connect, LatticeError, type Client } from "latticework/client";
import type { Functions } from "../functions.ts";

type Session = { username: string; token: string };

const storageKey = "tracker-session";
const retryMs = 1_000;
const nodes = String(import.meta.env["VITE_NODES"] ?? `${location.origin}/lattice/`).split(",");

export const session = JSON.parse(localStorage.getItem(storageKey) ?? "null") as Session | null;

export function setSession(next: Session | null) {
  localStorage.setItem(storageKey, JSON.stringify(next));
  location.reload();
}

// The user has signed in or out in another tab.
addEventListener("storage", ({ key }) => {
  if (key === storageKey) location.reload();
});

/** Signs out if the error says that the token is no longer accepted. */
export function signOutIfExpired(error: unknown) {
  if (session && error instanceof LatticeError && error.code === "unauthenticated")
    setSession(null);
}

/** Tries until a node answers. From then on, the client reconnects by itself. */
export async function connectClient(): Promise<Client<Functions>> {
  while (true) {
    try {
      return await connect<Functions>({ nodes, auth: session?.token ?? "guest" });
    } catch (error) {
      signOutIfExpired(error);
      console.warn(error);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
}
