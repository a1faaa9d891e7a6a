/**
 * Recognizes the failures of `fetch` after which no server has processed the request. In doubt it
 * says no, because a call that cannot be repeated would run twice. Browsers give no cause at all.
 */

/** The cause of what `fetch` throws, as Node.js and Bun give it. */
export interface FetchFailure {
  readonly code?: string;
  readonly message?: string;
  readonly syscall?: string;
  /** The failure for each address of a host that has several. */
  readonly errors?: unknown;
}

/** No connection was made. `ETIMEDOUT` and the like can also end an open one, so `syscall` tells those. */
const unconnected =
  /^(ECONNREFUSED|ENOTFOUND|EAI_\w+|UND_ERR_CONNECT_TIMEOUT|ConnectionRefused|ERR_INVALID_URL)$/;
/** The TLS handshake failed: the certificate was refused, or the two ends did not agree. */
const untrusted =
  /^(ERR_TLS_CERT_ALTNAME_INVALID|CERT_\w+|\w*SELF_SIGNED_CERT\w*|UNABLE_TO_(GET_ISSUER_CERT\w*|VERIFY_LEAF_SIGNATURE)|INVALID_(CA|PURPOSE)|ERR_SSL_.*(HANDSHAKE_FAILURE|PROTOCOL_VERSION|UNRECOGNIZED_NAME|UNSUPPORTED_PROTOCOL))$/;
/** Failures that share their code with those of requests that did arrive. Only the message tells them apart. */
const messages = new Map([
  ["ECONNRESET", /before secure TLS connection was established/],
  // The stream lies beyond the last that a retiring server has accepted (RFC 9113, 6.8), or its
  // headers could no longer be sent. Before version 8.2, undici fails accepted streams with the same
  // message, but as `UND_ERR_SOCKET`.
  ["UND_ERR_INFO", /"GOAWAY" frame received with code 0$|"frameError" received - type 1, code 7$/],
  // RFC 9113, 8.7.
  ["ERR_HTTP2_STREAM_ERROR", /NGHTTP2_REFUSED_STREAM/],
]);

export function isUnsent({ code = "", message = "", syscall, errors }: FetchFailure): boolean {
  if (Array.isArray(errors) && errors.length > 0)
    return errors.every((error) => isUnsent(Object(error) as FetchFailure));
  if (syscall === "connect" || syscall === "getaddrinfo") return true;
  return (
    unconnected.test(code) || untrusted.test(code) || messages.get(code)?.test(message) === true
  );
}
