/** What the shop knows of its payment service, which is at `PAYMENT_URL` and signs with `PAYMENT_SECRET`. */
import { createHmac, timingSafeEqual } from "node:crypto";

export interface Charge {
  readonly order: string;
  readonly cents: number;
}

/** What the service sends to the webhook. */
export interface Settlement {
  readonly id: string;
  readonly order: string;
  readonly isPaid: boolean;
}

export async function charge(
  what: Charge,
  { idempotencyKey, signal }: { idempotencyKey: string; signal: AbortSignal },
): Promise<void> {
  const response = await fetch(setting("PAYMENT_URL"), {
    method: "POST",
    body: JSON.stringify(what),
    signal,
    headers: { "content-type": "application/json", "idempotency-key": idempotencyKey },
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`the payment service answered ${response.status}: ${text}`);
}

export function signatureOf(body: Uint8Array | string): string {
  return createHmac("sha256", setting("PAYMENT_SECRET")).update(body).digest("hex");
}

export function isSigned(body: Uint8Array, signature = ""): boolean {
  const [expected, given] = [Buffer.from(signatureOf(body)), Buffer.from(signature)];
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function setting(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`set ${name}`);
  return value;
}
