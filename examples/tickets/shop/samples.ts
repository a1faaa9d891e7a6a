import { httpClient } from "latticework/http";
import type { Functions } from "@/functions";

/** Fills the catalog in development. `auth` is the operator's token. */
export const addSamples = (nodes: string[], auth: string | undefined) =>
  httpClient<Functions>({ nodes, auth }).get("catalog", "all").addSamples();
