/**
 * The route `/yjs/{function}/{key}`, which accepts connections from `y-websocket` clients on any
 * node.
 */
import type { AskDocument } from "../../client/documents/document-link.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { documentsOf } from "../../features/documents/editing.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import { editorLimits } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { checkKey } from "../../model/names.ts";
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import { documentOperation } from "../../model/readings.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import type {
  SocketRequest,
  SocketRoute,
  SocketTaker,
} from "../../transport/node/websocket-transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { endWithLogin, tokenIn } from "../authorization.ts";
import { decodePart } from "../router.ts";
import { closeWith, YjsSession } from "./yjs-session.ts";

interface Target {
  readonly functionName: string;
  readonly key: string;
  readonly principal: Principal;
}

export const yjsPrefix = "/yjs/";

export class YjsRoute {
  readonly #platform: Platform;
  readonly #sessions = new Set<YjsSession>();
  #node: LatticeNode | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  open(node: LatticeNode): void {
    this.#node = node;
    void node.stopped.then(() => {
      for (const session of this.#sessions) session.stop();
    });
  }

  /**
   * Accepts WebSockets under `/yjs/`. A refusal is sent as a close code, because browsers hide the
   * status of a failed upgrade.
   */
  readonly onSocket: SocketRoute = (request) => {
    if (!request.target.startsWith(yjsPrefix)) return undefined;
    return this.#admit(request).catch((error: unknown): SocketTaker => ({
      maxFrameBytes: limits.helloFrameBytesMax,
      accept: (connection) => {
        closeWith(connection, error as LatticeError);
        return { frame: () => undefined, close: () => undefined };
      },
    }));
  };

  async #admit({ target, headers, remoteAddress }: SocketRequest): Promise<SocketTaker> {
    const [path = "", ...query] = target.slice(yjsPrefix.length).split("?");
    const token = new URLSearchParams(query.join("?")).get("token") ?? tokenIn(headers);
    const credentials = { token, headers, remoteAddress };
    const principal = await this.#ready().access.admit(credentials);
    const [functionName = "", ...rest] = path.split("/").map(decodePart);
    const key = rest.join("/");
    checkKey(key);
    if (!isGranted(principal, "watch", functionName, key))
      throw denial(principal, "watch", functionName, key);
    const node = this.#ready();
    documentsOf(node.registry.find(functionName));
    return this.#taker(node, credentials, { functionName, key, principal });
  }

  #ready(): LatticeNode {
    if (this.#node?.isReady === true) return this.#node;
    throw new LatticeError("unavailable", "this node is starting or leaving");
  }

  #taker(node: LatticeNode, credentials: Credentials, target: Target): SocketTaker {
    const ask = askerOf(node, target);
    return {
      maxFrameBytes: editorLimits.updateBytesMax,
      // After the standard code 1009, the client would reconnect and resend the same update
      // forever.
      tooLargeCode: closeCodes.tooLarge,
      accept: (connection) => {
        const endLogin = endWithLogin(node, credentials, target.principal, () =>
          connection.close(closeCodes.tryLater, "your credentials have expired or changed"),
        );
        const session: YjsSession = new YjsSession(this.#platform, connection, ask, () => {
          endLogin();
          this.#sessions.delete(session);
        });
        this.#sessions.add(session);
        return session;
      },
    };
  }
}

function askerOf(node: LatticeNode, { functionName, key, principal }: Target): AskDocument {
  const writes = isGranted(principal, "call", functionName, key);
  const metadata = { ...plainMetadata, principal: principal.id };
  const call = { functionName, key, operation: documentOperation, isQuery: true, metadata };
  const unnumbered = { numbers: { settled: 0 }, isRetry: false, session: undefined };
  return (request, { timeoutMs, signal }) =>
    new Promise((resolve, reject) => {
      // A session sends no edits unless it has been told that it can write.
      const input = encodeValue(request.type === "join" ? { ...request, writes } : { ...request });
      node.parts.caller.callUntil(
        signal,
        (end) => (end.type === "ok" ? resolve(decodeValue(end.value)) : reject(end.error)),
        { ...call, ...unnumbered, input, timeoutMs },
      );
    });
}
