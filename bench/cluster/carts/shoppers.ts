/** The callers of carts. */
import { Agent, request, type IncomingMessage } from "node:http";
import { eachIndex } from "../../lib/each-index.ts";
import { keyOf } from "../../lib/load.ts";
import type { Caller } from "../../lib/subject.ts";
import { cartCalls, cartCount, lineCounts, type CartKind } from "./data.ts";

type Call = (kind: CartKind, key: string, operation: string, line: number) => Promise<unknown>;

/**
 * Fills the carts, and returns their caller.
 * @param read turns an answer into its value, which only the sample needs
 */
export async function shopper(call: Call, read = (answer: unknown) => answer): Promise<Caller> {
  for (const kind of Object.keys(lineCounts) as CartKind[])
    await eachIndex(0, cartCount, (index) => call(kind, keyOf(index), "fill", 0));
  const names = Object.keys(cartCalls);
  let callCount = 0;
  const of = (name: string): Caller => {
    const [kind, operation] = cartCalls[name]!;
    return { call: (key) => call(kind, key, operation, callCount++ % lineCounts[kind]) };
  };
  const sample = () => Promise.all(names.map((name, at) => of(name).call(keyOf(at)).then(read)));
  return { ...of(names[0]!), of, sample };
}

export function httpShopper([address = ""]: readonly string[]): Promise<Caller> {
  const { hostname, port } = new URL(address);
  // The caller closes idle connections first, or a request could cross the server's close.
  const agent = new Agent({ keepAlive: true, timeout: 2_000 });
  const headers = { "content-type": "application/json" };
  const post: Call = async (kind, key, operation, line) => {
    const path = `/fn/${kind}/${key}/${operation}`;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ hostname, port, agent, method: "POST", path, headers }, resolve)
        .on("error", reject)
        .end(String(line));
    });
    const body = await bodyOf(response);
    if (response.statusCode! >= 300) throw new Error(`${path}: ${body}`);
    return body;
  };
  return shopper(post, (body) => JSON.parse(body as string));
}

/** Reads a body of ASCII text. It takes less processor time than `node:stream/consumers`. */
export function bodyOf(message: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    let body = "";
    message.on("data", (chunk: Buffer) => (body += chunk.toString()));
    message.on("end", () => resolve(body)).on("error", reject);
  });
}
