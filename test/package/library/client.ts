/** Exports a client and what it returns. */
import { connect } from "latticework/client";
import type { functions } from "./functions.ts";

export const client = await connect<typeof functions>({ nodes: [] });
export const wrapped = { ...client };
export const one = client.get("order", "1");
export const patient = one.with({ timeoutMs: 60_000, reply: "full" });
export const watch = one.watch("cents");
export const large = client.find("order", { cents: { gt: 100 } });
export const page = large.page({ query: "log" });
export const total = client.total("order", { by: "tags" });
export const { queryMany, holderOf } = client;
