/**
 * The floor of a call by HTTP: a server of `node:http` that reads a small body and answers with a
 * number, and the client that both sides of the comparison use.
 */
import { Agent, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import type { Caller, Subject } from "../lib/subject.ts";

export const bareHttp: Subject = {
  async serve() {
    let count = 0;
    const server = createServer((incoming, response) => {
      incoming.resume();
      incoming.on("end", () => {
        const body = String(++count);
        response.writeHead(200, {
          "content-type": "application/json",
          "content-length": body.length,
        });
        response.end(body);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  },
  connect: ([address = ""]) => Promise.resolve(httpCaller((key) => `${address}/${key}`)),
};

/** Posts to the address of a key, over connections that stay open. */
export function httpCaller(addressOf: (key: string) => string): Caller {
  const agent = new Agent({ keepAlive: true });
  return {
    call: (key) =>
      new Promise((resolve, reject) => {
        const sent = request(addressOf(key), { agent, method: "POST" }, (response) => {
          response.resume();
          response.on("end", () => {
            if (response.statusCode === 200) resolve(undefined);
            else reject(new Error(`answered ${String(response.statusCode)}`));
          });
        });
        sent.on("error", reject);
        sent.end("1");
      }),
  };
}
