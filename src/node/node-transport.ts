/** Creates the WebSocket transport of a real node from its settings. */
import { ClusterSecret } from "../platform/node/cluster-secret.ts";
import type { Platform } from "../platform/platform.ts";
import { Certificate } from "../transport/node/certificate.ts";
import type { PortPolicy } from "../transport/node/port-policy.ts";
import type { PortOptions } from "../transport/node/websocket-listener.ts";
import {
  WebSocketTransport,
  type WebSocketTransportOptions,
} from "../transport/node/websocket-transport.ts";
import { AllowedOrigins } from "../transport/origins.ts";
import type { NodeSettings } from "./options.ts";
import { refusedPagesLog } from "./refused-pages.ts";

/** What the caller may have made already, because other parts of the node use it too. */
interface Prepared {
  readonly port?: WebSocketTransportOptions["port"];
  readonly certificate?: Certificate | undefined;
}

export function nodeTransport(
  settings: NodeSettings,
  platform: Pick<Platform, "clock" | "timers" | "logger">,
  {
    onRequest,
    onSocket,
    routes,
  }: Pick<WebSocketTransportOptions, "onRequest" | "onSocket"> & Pick<PortOptions, "routes"> = {},
  { port, certificate = certificateOf(settings, platform) }: Prepared = {},
): WebSocketTransport {
  const { linkSecret, cluster, auth, insecure } = settings;
  const secrets = linkSecret === undefined ? settings.secrets : [linkSecret];
  const allowedOrigins = new AllowedOrigins(settings.allowedOrigins);
  if (allowedOrigins.unusable.length > 0) {
    platform.logger.warn(
      "some entries of allowedOrigins match no page: write https://app.example.org, " +
        "https://*.example.org or http://example.org:*",
      { entries: allowedOrigins.unusable },
    );
  }
  const policy: PortPolicy = {
    secret: secrets.length === 0 ? undefined : new ClusterSecret(secrets, cluster),
    isSecretForLinks: linkSecret !== undefined,
    certificate,
    servesClients: auth !== undefined,
    allowedOrigins,
    insecure,
    onRefused: refusedPagesLog(platform),
  };
  return new WebSocketTransport(platform.timers, {
    policy,
    onRequest,
    onSocket,
    port: { ...port, routes, routesPort: settings.routesPort },
    hangsUp: true,
  });
}

/**
 * Loads the node's certificate, if it has one.
 * @throws LatticeError `invalid_argument` if it cannot be read or used
 */
export function certificateOf(
  { tls }: NodeSettings,
  platform: Pick<Platform, "timers" | "logger">,
): Certificate | undefined {
  return tls && new Certificate(tls, platform);
}
