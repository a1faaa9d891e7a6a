/**
 * Lets an HTTP server ignore an unwanted `Upgrade` header and answer the request normally (RFC
 * 9110, 7.8). Java's HttpClient and `curl --http2` rely on that when they offer `h2c`. A Node.js
 * server with an `upgrade` listener stops parsing at every such offer, so the decision must be made
 * before that event.
 */
import type { IncomingMessage } from "node:http";

type Choice = (request: IncomingMessage) => boolean;

export function isWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket";
}

/** Makes `server` treat the upgrades that `isUnwanted` picks as ordinary requests. */
export function ignoreUpgrades(server: object, isUnwanted: Choice): void {
  const hooks = server as { shouldUpgradeCallback?: Choice };
  const shouldUpgrade = hooks.shouldUpgradeCallback?.bind(server);
  if (shouldUpgrade === undefined) return;
  hooks.shouldUpgradeCallback = (request) => !isUnwanted(request) && shouldUpgrade(request);
}
