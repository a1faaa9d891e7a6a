/** The files of a Next.js application that runs a node in its own process, with no settings. */
export const embeddedApp: Readonly<Record<string, string>> = {
  "double.mjs": "export default (n) => 2 * n;",
  "functions.js": `
import { pathToFileURL } from "node:url";
import { crdt, defineFunction } from "latticework";
export const note = defineFunction({
  state: { text: crdt.text() },
  handlers: {
    write(ctx, text) { ctx.state.text.insert(0, text); return ctx.state.text.toString().length; },
    double: (ctx, n) => ctx.compute(pathToFileURL("double.mjs"), n),
    block() { for (const end = Date.now() + 20_000; !globalThis.stall && Date.now() < end; ); },
  },
  queries: { length: (ctx) => ctx.state.text.toString().length },
});`,
  "instrumentation.js": `
export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { startNode } = await import("latticework/node");
    const { note } = await import("./functions");
    const onStall = ({ operation }) => { if (operation === "block") globalThis.stall = operation; };
    globalThis.node = await startNode({ functions: { note }, listen: { port: 0 }, onStall });
  }
}`,
  "app/layout.js":
    "export default function Layout({ children }) { return <html><head><link rel='icon' href='data:,' /></head><body>{children}</body></html>; }",
  "app/page.js": `
import { Length } from "./length";
export const dynamic = "force-dynamic";
export default function Page() { return <Length address={globalThis.node.address} />; }`,
  "app/length.js": `"use client";
import { useEffect, useState } from "react";
import { connect } from "latticework/client";
import { createHooks } from "latticework/react";
const { ClientProvider, useWatch } = createHooks();
function Live() {
  const { value } = useWatch((client) => client.get("note", "a").watch("length"), { initial: 7 });
  return <output>{value}</output>;
}
export function Length({ address }) {
  const [client, setClient] = useState();
  useEffect(() => void connect({ nodes: [address] }).then(setClient), [address]);
  return <ClientProvider client={client}><Live /></ClientProvider>;
}`,
  // A route has its own copy of the package, which here meets the copy of the node.
  "app/try/route.js": `
import { pipe } from "latticework";
import { connect } from "latticework/client";
import { note } from "../../functions";
export async function POST() {
  const { node } = globalThis;
  await node.reload({ note });
  const client = await connect({ nodes: [node.address], timeoutMs: 30_000 });
  const remote = client.get("note", "a");
  const own = node.get("note", "a");
  const written = await remote.write("x".repeat(5_000));
  const computed = await remote.double(21).catch(String);
  const piped = await pipe(own.double, own.double)(1).catch(String);
  await remote.block();
  await client.close();
  const page = await node.fetch(new Request("http://localhost/console"));
  return Response.json({ written, computed, piped, stall: globalThis.stall, console: page.status });
}`,
};
