/** The transport of a real node, as its options want it. */
import { ClusterSecret } from "../platform/node/cluster-secret.ts";
import type { Platform } from "../platform/platform.ts";
import { Certificate } from "../transport/node/certificate.ts";
import type { PortPolicy } from "../transport/node/port-policy.ts";
import {
  WebSocketTransport,
  type WebSocketTransportOptions,
} from "../transport/node/websocket-transport.ts";
import type { NodeSettings } from "./options.ts";

export function nodeTransport(
  settings: NodeSettings,
  platform: Pick<Platform, "timers" | "logger">,
  { onRequest, onSocket }: Pick<WebSocketTransportOptions, "onRequest" | "onSocket"> = {},
): WebSocketTransport {
  const { secrets, cluster, tls, auth, allowedOrigins, insecure } = settings;
  const policy: PortPolicy = {
    secret: secrets.length === 0 ? undefined : new ClusterSecret(secrets, cluster),
    certificate: tls === undefined ? undefined : new Certificate(tls, platform),
    servesClients: auth !== undefined,
    allowedOrigins,
    insecure,
  };
  return new WebSocketTransport(platform.timers, { policy, onRequest, onSocket });
}
