/**
 * A message read from JetStream. It has its own file so that the public types do not need the NATS
 * client.
 */
export interface JetStreamMessage {
  readonly subject: string;
  readonly sequence: number;
  /** The first value of each header, by name. */
  readonly headers: Readonly<Record<string, string>>;
  readonly data: Uint8Array;
  text(): string;
  /** Parses the payload as JSON. @throws SyntaxError if it is not valid JSON */
  json(): unknown;
}
