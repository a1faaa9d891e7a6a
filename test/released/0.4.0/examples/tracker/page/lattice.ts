/** The hooks, typed by the functions that the nodes run. */
import { createHooks } from "latticework/react";
import type { Functions } from "../functions.ts";

export const { ClientProvider, useCall, useClient, useConnection, usePages, useWatch } =
  createHooks<Functions>();
