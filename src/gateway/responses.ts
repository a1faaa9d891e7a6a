/** Helpers for the `Response` that a webhook or a route returns. */

const ofTransfer = ["connection", "content-encoding", "content-length", "transfer-encoding"];

/** Recognizes a `Response` by its shape, because some frameworks replace the global class. */
export function isResponse(value: unknown): value is Response {
  const { status = 0, arrayBuffer } = (value ?? {}) as Partial<Response>;
  return typeof arrayBuffer === "function" && status >= 200;
}

/**
 * Drops the headers that describe a transfer. In a response from `fetch`, they are those of the upstream
 * server, and would be wrong for this node's response.
 */
export function withoutTransferHeaders(headers: Headers): [string, string][] {
  return [...headers].filter(([name]) => !ofTransfer.includes(name));
}
