/**
 * The proofs of `platform/node/cluster-secret.ts` on a WebSocket, before any message of the
 * cluster:
 *
 *   dialling node                                        accepting node
 *     upgrade request, lattice-proof: its nonce      ──▶
 *                                                    ◀──  101, lattice-proof: its nonce, its proofs
 *     first frame: its proofs                        ──▶
 *
 * Clients send no such header and know no secret. A node that learns that the other one does not
 * know its secret closes with 4401 and a reason, so that both can log it.
 */
import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import type { ClientOptions } from "ws";
import {
  proofHeader,
  type ClusterSecret,
  type ProofFacts,
} from "../../platform/node/cluster-secret.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { otherSecretText, secretMissingText } from "../../wire/link-secret-texts.ts";
import type { ConnectionHandlers } from "../transport.ts";
import { nodeTlsOptions } from "./port.ts";
import type { WebSocketConnection } from "./websocket-connection.ts";

/** The label for exporting a TLS channel binding (RFC 9266). */
const channelLabel = "EXPORTER-Channel-Binding";
const channelBytes = 32;
/**
 * The maximum number of proofs of the cluster's secret that are checked per peer: one for the
 * current secret, and one for the previous one.
 */
const proofsMax = 2;

/** The dialling node's side of the exchange in which two nodes prove the cluster's secret. */
export class DiallingProof {
  readonly #nonce: string;
  readonly #secret: ClusterSecret;
  #answer: Uint8Array | undefined;
  #problem = secretMissingText;

  constructor(secret: ClusterSecret) {
    this.#secret = secret;
    this.#nonce = secret.nonce();
  }

  /**
   * The WebSocket options for the dial: the TLS settings of nodes, and the header with the nonce.
   */
  get dialOptions(): ClientOptions {
    return { ...nodeTlsOptions, headers: { [proofHeader]: this.#nonce } };
  }

  /**
   * Verifies the peer's proof of the cluster secret in the WebSocket upgrade response and, if it is
   * valid, prepares this node's own proof.
   */
  answered(response: IncomingMessage): void {
    const header = response.headers[proofHeader];
    if (typeof header !== "string") return;
    const [accepting = "", ...proofs] = header.split(" ", 1 + proofsMax);
    const facts = { dialling: this.#nonce, accepting, channel: channelOf(response) };
    if (this.#secret.isProven("accepting", facts, proofs)) {
      this.#answer = new TextEncoder().encode(this.#secret.prove("dialling", facts).join(" "));
    } else {
      this.#problem = otherSecretText;
    }
  }

  /**
   * Wraps the handlers to finish mutual authentication when the connection opens. This node then
   * sends its proof of the cluster's secret, or closes the connection if the peer's proof was
   * invalid.
   */
  guard(connection: WebSocketConnection, handlers: ConnectionHandlers): ConnectionHandlers {
    return {
      open: () => {
        if (this.#answer === undefined) {
          connection.refuse(closeCodes.unauthenticated, this.#problem);
          return;
        }
        connection.isProven = true;
        connection.attach(handlers);
        connection.send(this.#answer);
        handlers.open?.();
      },
      frame() {
        // Frames that arrive before the proofs are exchanged cannot be trusted.
      },
      close: (code, reason) => {
        handlers.close(code, reason);
      },
    };
  }
}

/** The accepting node's side of the exchange in which two nodes prove the cluster's secret. */
export class AcceptingProof {
  /**
   * The value of the `lattice-proof` response header: this node's nonce, followed by its proofs
   * that it knows the cluster's secret.
   */
  readonly header: string;
  readonly #secret: ClusterSecret;
  readonly #facts: ProofFacts;

  constructor(secret: ClusterSecret, request: IncomingMessage, dialling: string) {
    this.#secret = secret;
    this.#facts = { dialling, accepting: secret.nonce(), channel: channelOf(request) };
    const proofs = secret.prove("accepting", this.#facts);
    this.header = [this.#facts.accepting, ...proofs].join(" ");
  }

  /** Whether the first frame of the connection proves that the other side knows the secret. */
  isProvenBy(frame: Uint8Array): boolean {
    const proofs = new TextDecoder().decode(frame).split(" ", proofsMax);
    return this.#secret.isProven("dialling", this.#facts, proofs);
  }
}

function channelOf({ socket }: IncomingMessage): Uint8Array {
  if (!(socket instanceof TLSSocket)) return new Uint8Array(0);
  return socket.exportKeyingMaterial(channelBytes, channelLabel, Buffer.alloc(0));
}
