/** Maps operating system and `ws` error codes to close codes and reasons. */
import { LatticeError } from "../../model/error.ts";
import { portInUse } from "../binding.ts";
import { abnormalCode, tooLargeCode } from "../close-code.ts";
import type { CloseReason } from "../transport.ts";

/** How a connection ended, as reported to its `close` handler. */
export interface Ending {
  readonly code: number;
  readonly reason: CloseReason;
}

export function ending(type: CloseReason["type"], message: string, code = abnormalCode): Ending {
  return { code, reason: { type, message } };
}

/** The system error codes for a peer that accepted a connection but hung up before it was open. */
const hungUpCodes: ReadonlySet<string> = new Set(["ECONNRESET", "EPIPE", "ECONNABORTED"]);

/**
 * Classifies a failed connection attempt. The result `refused` is taken as hard evidence that the
 * peer has crashed, so it is returned only if all of the host's IP addresses refused.
 */
export function dialFailure(address: string, error: Error): Ending {
  const codes = errorCodes(error);
  if (codes.length > 0 && codes.every((code) => code === "ECONNREFUSED")) {
    return ending("refused", `${address}: connection refused, nobody listens there`);
  }
  const type = codes.some((code) => hungUpCodes.has(code)) ? "lost" : "unreachable";
  return ending(type, `${address}: ${codes.join(", ") || error.message}`);
}

const messageTooLarge: ReadonlySet<string> = new Set([
  "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH",
  "WS_ERR_UNSUPPORTED_DATA_PAYLOAD_LENGTH",
]);

/**
 * Maps an error on an open connection to a close code and reason. `ws` itself answers a peer's
 * protocol errors with a close frame.
 */
export function connectionFailure(error: Error): Ending {
  const [code = ""] = errorCodes(error);
  if (messageTooLarge.has(code)) {
    return ending("closed", "the peer sent a frame above the limit", tooLargeCode);
  }
  if (code === "WS_ERR_TOO_MANY_BUFFERED_PARTS") {
    return ending("closed", "the peer sent a frame in too many pieces", 1008);
  }
  if (code.startsWith("WS_ERR_")) {
    return ending("closed", `the peer does not speak WebSocket: ${error.message}`, 1002);
  }
  return ending("lost", code || error.message);
}

/** The error for a listener that could not bind, with advice on what to do. */
export function listenFailure(
  host: string,
  port: number,
  error: Error,
  option: string,
): LatticeError {
  const [code = ""] = errorCodes(error);
  const where = `port ${port} on ${host}`;
  const details = { cause: error };
  switch (code) {
    case "EADDRINUSE":
      return portInUse(host, port, error, option);
    case "EACCES":
      return new LatticeError(
        "permission_denied",
        `${where} needs privileges that this process lacks: choose one above 1023 (${option})`,
        details,
      );
    case "EADDRNOTAVAIL":
      return new LatticeError(
        "failed_precondition",
        `${host} is not an address of this machine: listen on 127.0.0.1`,
        details,
      );
    default:
      return new LatticeError(
        "failed_precondition",
        `cannot listen on ${where}: ${error.message}`,
        details,
      );
  }
}

/**
 * Returns all system error codes in `error`. There can be several, because connecting to a host
 * name tries each of its addresses.
 */
function errorCodes(error: Error): readonly string[] {
  if (error instanceof AggregateError) {
    return error.errors.flatMap((each) => (each instanceof Error ? errorCodes(each) : []));
  }
  const { code } = error as NodeJS.ErrnoException;
  return code === undefined ? [] : [code];
}
