/** The browser's connection to the nodes, and hooks that are typed by their functions. */
"use client";
import { connect } from "latticework/client";
import { createHooks } from "latticework/react";
import { useRouter } from "next/navigation";
import type { ReactNode } from "react";
import type { Functions } from "@/functions";

export const { ClientProvider, useCall, useConnection, usePages, useWatch } =
  createHooks<Functions>();

const auth = async () => (await fetch("/api/token")).json() as Promise<string | null>;

export function Live(props: { nodes: string[]; user: string | null; children: ReactNode }) {
  const router = useRouter();
  const open = () => connect<Functions>({ nodes: props.nodes, auth });
  return (
    <ClientProvider connect={open} user={props.user} onUserChange={() => router.refresh()}>
      {props.children}
    </ClientProvider>
  );
}
