// hooks.ts
import { createHooks } from "latticework/react";
import type { Functions } from "./functions.ts";

export const { ClientProvider, useClient, useWatch, usePages, useCall, useConnection } =
  createHooks<Functions>();
