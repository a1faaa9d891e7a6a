/**
 * One port that speaks HTTP and, if it has to, TLS: the first byte of a connection tells which. So
 * programs on this machine and other machines use the same port, and neither has to know of the
 * other.
 *
 * Nodes need no certificate to talk to each other: their TLS starts from a key that everybody knows,
 * which encrypts but proves nothing. What proves both ends is the cluster's secret, and the proof
 * covers the encrypted channel (`link-proof.ts`). Clients get the certificate, if there is one.
 */
import { createServer as createHttpServer, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { createServer, type Server as PortServer, type Socket } from "node:net";
import type { ConnectionOptions, TlsOptions } from "node:tls";
import type { Timers } from "../../platform/platform.ts";
import {
  handshakeTimeoutMs,
  idleConnectionMs,
  maxHeaderBytes,
  requestTimeoutMs,
  unfinishedHandshakeCountMax,
} from "../limits.ts";
import type { Certificate } from "./certificate.ts";
import { ConnectionDrainer } from "./connection-drainer.ts";
import { ignoreUpgrades, isWebSocket } from "./upgrades.ts";

const checkIntervalMs = 1000;
/** The first byte of a TLS connection (RFC 8446, 5.1: `handshake`). */
const tlsByte = 22;

const openIdentity = "latticework";
const openKey = Buffer.alloc(32);

/**
 * The TLS options with which a node dials another. The peer is authenticated by its proof of the
 * cluster's secret, not by a certificate.
 */
export const nodeTlsOptions = {
  minVersion: "TLSv1.3",
  // A pre-shared key is bound to the hash function of its cipher.
  ciphers: "TLS_AES_128_GCM_SHA256",
  rejectUnauthorized: false,
  pskCallback: () => ({ psk: openKey, identity: openIdentity }),
} satisfies ConnectionOptions;

const acceptingTlsOptions: TlsOptions = {
  minVersion: "TLSv1.2",
  handshakeTimeout: handshakeTimeoutMs,
  pskCallback: (_socket, identity) => (identity === openIdentity ? openKey : null),
};

export interface Port {
  /** The server that binds the TCP port. */
  readonly server: PortServer;
  /** The HTTP server, and the HTTPS server if there is one, which emit requests and upgrades. */
  readonly speakers: readonly Server[];
  /** Stops accepting connections. WebSockets and responses in progress stay open. */
  readonly close: () => void;
  /**
   * Closes each remaining connection when it becomes idle, and forces the rest to close after a few
   * seconds. Call this after `close`.
   */
  readonly hangUp: (timers: Timers) => void;
}

export function openPort(hasTls: boolean, certificate: Certificate | undefined): Port {
  const options = {
    headersTimeout: handshakeTimeoutMs,
    requestTimeout: requestTimeoutMs,
    keepAliveTimeout: idleConnectionMs,
    connectionsCheckingInterval: checkIntervalMs,
    maxHeaderSize: maxHeaderBytes,
    noDelay: true,
  };
  const plain = createHttpServer(options);
  if (!hasTls) return portOf(plain, [plain]);
  const encrypted = createHttpsServer({ ...options, ...acceptingTlsOptions, ...certificate?.pair });
  const forget = certificate?.watch((pair) => {
    encrypted.setSecureContext({ ...acceptingTlsOptions, ...pair });
  });
  const server = createServer({ noDelay: true }, (socket) => {
    dispatch(socket, plain, encrypted);
  });
  const speakers = [plain, encrypted];
  server.once("listening", () => {
    // HTTP servers enforce their timeouts only after this event.
    for (const speaker of speakers) speaker.emit("listening");
  });
  return portOf(server, speakers, forget);
}

function portOf(server: PortServer, speakers: readonly Server[], closed?: () => void): Port {
  const unfinished = limitUnfinished(server, speakers);
  const sockets = new ConnectionDrainer();
  server.on("connection", (socket) => {
    sockets.add(socket);
  });
  for (const speaker of speakers) ignoreUpgrades(speaker, (request) => !isWebSocket(request));
  return {
    server,
    speakers,
    close() {
      closed?.();
      for (const one of new Set([server, ...speakers])) one.close();
      for (const socket of unfinished.values()) socket.destroy();
    },
    hangUp(timers) {
      sockets.end(timers, () => {
        for (const speaker of speakers) speaker.closeIdleConnections();
      });
    },
  };
}

/** Passes a connection to the HTTP or the HTTPS server, depending on its first byte. */
function dispatch(socket: Socket, plain: Server, encrypted: Server): void {
  const giveUp = (): void => {
    socket.destroy();
  };
  socket.on("error", giveUp);
  socket.setTimeout(handshakeTimeoutMs, giveUp);
  socket.once("readable", () => {
    const first = socket.read(1) as Uint8Array | null;
    if (first === null) {
      giveUp();
      return;
    }
    socket.off("error", giveUp);
    socket.setTimeout(0);
    socket.off("timeout", giveUp);
    socket.unshift(first);
    (first[0] === tlsByte ? encrypted : plain).emit("connection", socket);
  });
}

/**
 * Limits the number of sockets that have not finished their handshake, by closing the oldest.
 * Returns the live map of unfinished sockets.
 */
function limitUnfinished(
  server: PortServer,
  speakers: readonly Server[],
): ReadonlyMap<string, Socket> {
  const unfinished = new Map<string, Socket>();
  server.on("connection", (socket: Socket) => {
    const name = peerOf(socket);
    for (const [oldestName, oldest] of unfinished) {
      if (unfinished.size < unfinishedHandshakeCountMax) break;
      unfinished.delete(oldestName);
      oldest.destroy();
    }
    unfinished.set(name, socket);
    socket.once("close", () => {
      if (unfinished.get(name) === socket) unfinished.delete(name);
    });
  });
  const finish = ({ socket }: { readonly socket: Socket }): void => {
    // With TLS this is another object for the same connection.
    if (unfinished.size > 0) unfinished.delete(peerOf(socket));
  };
  for (const speaker of speakers) {
    speaker.on("request", finish);
    speaker.on("upgrade", finish);
  }
  return unfinished;
}

/**
 * Identifies a connection by its remote address and port, which a TLS socket shares with its TCP
 * socket.
 */
export function peerOf({ remoteAddress = "", remotePort = 0 }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
