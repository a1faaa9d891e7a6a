/** A node and a faulty proxy for the tests of the client over HTTP. */
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { decodeValue } from "../../../src/codec/value-bytes.ts";
import { startNode, type NodeOptions } from "../../../src/entry/node.ts";
import type { HttpAttempt } from "../../../src/wire/http-call.ts";
import { listen } from "../../gateway/support/listen.ts";
import { functions } from "./functions.ts";

export type Shop = typeof functions;

export function startShop(options: Partial<NodeOptions<Shop>> = {}) {
  return startNode({
    functions,
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
    ...options,
  });
}

/** What becomes of a node's answer. A number is the status of a proxy's own page. */
export type Fault = "drop" | "cut" | "hang" | number | undefined;

/** Starts a proxy that passes each request on, waits for the whole answer, and then asks `faultOf`. */
export async function startProxy(
  address: string,
  faultOf: (attempt: HttpAttempt) => Fault | Promise<Fault>,
) {
  const server = createServer((request, response) => {
    const pass = async (): Promise<void> => {
      const body = await buffer(request);
      const headers = { authorization: request.headers.authorization ?? "" };
      const url = address.replace("ws:", "http:") + request.url!;
      const answer = await fetch(url, { method: "POST", body, headers });
      const bytes = new Uint8Array(await answer.arrayBuffer());
      const fault = await faultOf(decodeValue(body) as unknown as HttpAttempt);
      if (fault === "hang") return;
      if (fault === "drop") return void response.destroy();
      if (typeof fault === "number")
        return void response.writeHead(fault, { "content-type": "text/html" }).end("<h1>Sorry");
      response.writeHead(answer.status, Object.fromEntries(answer.headers));
      if (fault === "cut") response.write(bytes.subarray(0, 20), () => response.destroy());
      else response.end(bytes);
    };
    pass().catch(() => response.destroy());
  });
  const listening = await listen(server);
  return { ...listening, url: `http://127.0.0.1:${listening.port}` };
}
