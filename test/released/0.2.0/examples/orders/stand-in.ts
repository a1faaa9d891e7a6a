/** A stand-in for a payment service on a bad day: it loses its first reply, and reports twice. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { signatureOf, type Charge, type Settlement } from "./payment-service.ts";

export async function startStandIn(webhookUrl: string) {
  /** By idempotency key. */
  const charges = new Map<string, Charge>();
  const counts = { requests: 0 };
  const report = async (settlement: Settlement): Promise<void> => {
    const body = JSON.stringify(settlement);
    await fetch(webhookUrl, {
      method: "POST",
      body,
      headers: { "x-signature": signatureOf(body) },
    });
  };
  const reports: Promise<unknown>[] = [];
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const id = String(request.headers["idempotency-key"]);
    const charge = (await json(request)) as Charge;
    counts.requests += 1;
    const isFirst = !charges.has(id);
    charges.set(id, charge);
    if (isFirst) return void response.destroy();
    response.end();
    const settlement = { id, order: charge.order, isPaid: true };
    reports.push(report(settlement), report(settlement));
  };
  const server = createServer((request, response) => void serve(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/charges`,
    summary: () => `requests: ${counts.requests}, charges: ${charges.size}`,
    async [Symbol.asyncDispose]() {
      await Promise.all(reports);
      server.close().closeAllConnections();
    },
  };
}
