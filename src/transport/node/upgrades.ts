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
  const hooks = server as { shouldUpgradeCallback?: Choice } & Record<symbol, unknown>;
  const shouldUpgrade = hooks.shouldUpgradeCallback?.bind(server);
  if (shouldUpgrade !== undefined) {
    hooks.shouldUpgradeCallback = (request) => !isUnwanted(request) && shouldUpgrade(request);
    return;
  }
  // Older versions of Node.js have no such hook. They ask the request, whose class the server keeps
  // under this symbol (its option `IncomingMessage`).
  const key = Object.getOwnPropertySymbols(server).find(
    ({ description }) => description === "IncomingMessage",
  );
  if (key !== undefined) hooks[key] = choosing(hooks[key] as typeof IncomingMessage, isUnwanted);
}

function choosing(Base: typeof IncomingMessage, isUnwanted: Choice): typeof IncomingMessage {
  const isOffered = Symbol("an upgrade is offered");
  type Offer = IncomingMessage & { [isOffered]: boolean };
  // eslint-disable-next-line latticework/no-restricted-syntax -- Node.js takes nothing but a subclass
  class ChoosingMessage extends Base {}
  // The base class may choose too, if several nodes share the server.
  const inherited = Object.getOwnPropertyDescriptor(Base.prototype, "upgrade");
  Object.defineProperty(ChoosingMessage.prototype, "upgrade", {
    get(this: Offer): boolean {
      // Remembered, since Node.js asks again after listeners may have changed the request.
      this[isOffered] &&=
        inherited?.get?.call(this) !== false && (this.method === "CONNECT" || !isUnwanted(this));
      return this[isOffered];
    },
    set(this: Offer, value: boolean) {
      this[isOffered] = value;
      inherited?.set?.call(this, value);
    },
  });
  return ChoosingMessage;
}
