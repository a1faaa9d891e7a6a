/** Exports hooks, and loads no other entry point. */
import { createHooks } from "latticework/react";

export const hooksFor = <F>() => ({ ...createHooks<F>() });
export const { ClientProvider, useClient, useWatch, usePages, useCall } = createHooks<object>();
