/** In a file of its own, so that the public types do not need the broker's client. */
export interface JetStreamMessage {
  readonly subject: string;
  readonly sequence: number;
  /** The first value of each. */
  readonly headers: Readonly<Record<string, string>>;
  readonly data: Uint8Array;
  text(): string;
  /** @throws SyntaxError */
  json(): unknown;
}
