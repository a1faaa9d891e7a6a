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
import { Stragglers } from "./stragglers.ts";
import { ignoreUpgrades, isWebSocket } from "./upgrades.ts";

const checkIntervalMs = 1000;
/** The first byte of a TLS connection (RFC 8446, 5.1: `handshake`). */
const tlsByte = 22;

const openIdentity = "latticework";
const openKey = Buffer.alloc(32);

/** For the dialling side of a node. Who is at the other end its proof shows, not its certificate. */
export const nodeTlsOptions = {
  minVersion: "TLSv1.3",
  // A key that both ends have is bound to the hash of its cipher.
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
  /** What binds the port. */
  readonly server: PortServer;
  /** What requests and upgrades come from. */
  readonly speakers: readonly Server[];
  /** Stops accepting; what was upgraded and running responses stay. */
  readonly close: () => void;
  /** After `close`: ends each connection when it falls idle, and the rest within seconds. */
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
    // They watch their time limits from then on.
    for (const speaker of speakers) speaker.emit("listening");
  });
  return portOf(server, speakers, forget);
}

function portOf(server: PortServer, speakers: readonly Server[], closed?: () => void): Port {
  const unfinished = limitUnfinished(server, speakers);
  const sockets = new Stragglers();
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

/** Passes a connection on as soon as it has said something. */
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
 * Protects against a flood of sockets that never finish their handshake: beyond the limit the oldest
 * has to go, because it had the most time. Returns those sockets.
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
    unfinished.delete(peerOf(socket));
  };
  for (const speaker of speakers) {
    speaker.on("request", finish);
    speaker.on("upgrade", finish);
  }
  return unfinished;
}

/** Tells a connection from others, also through TLS. */
export function peerOf({ remoteAddress = "", remotePort = 0 }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
