/**
 * Why a connection was closed, as WebSocket close codes. Codes below 4000 are those of RFC 6455;
 * our own follow HTTP status codes where possible, so that they can be read without a table.
 */
export const closeCodes = {
  normal: 1000,
  /** The node is leaving or restarting, so the peer should connect to another one. */
  goingAway: 1001,
  /** The peer reads too slowly, and should reconnect later. */
  tryLater: 1013,
  /** The peer sent invalid bytes, or a message that is not allowed on this connection. */
  malformed: 4400,
  unauthenticated: 4401,
  permissionDenied: 4403,
  /** No protocol version in common. */
  protocol: 4406,
  /** The handshake was violated, or took too long. */
  handshake: 4408,
  /** Refused; the preceding `refused` message gives the reason. */
  refused: 4412,
  /** A frame or message exceeded the connection's size limit. */
  tooLarge: 4413,
  overloaded: 4429,
} as const;

/**
 * The code and reason with which to close a connection after an invalid frame. `reason` is at most
 * 123 bytes.
 */
export interface CloseAdvice {
  readonly code: number;
  readonly reason: string;
}
