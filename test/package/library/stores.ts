/** Exports stores, and loads no other entry point. */
import { callStore, connectionStore, watchStore } from "latticework/stores";

export const connection = connectionStore(undefined);
export const calls = { ...callStore(undefined) };
export const watched = { ...watchStore(undefined, () => null) };
