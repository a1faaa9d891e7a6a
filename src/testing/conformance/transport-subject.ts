import type { CloseReason, Transport } from "../../transport/transport.ts";

/** A transport under test, with the details that the suite needs. */
export interface TransportSubject {
  readonly dialler: Transport;
  readonly listener: Transport;
  /** Lets time pass until `promise` settles. */
  wait<T>(promise: Promise<T>): Promise<T>;
  /** Returns an address that refuses connections. */
  refusingAddress(): Promise<string>;
  /** Returns an address at which connection attempts get no response. */
  silentAddress(): Promise<string>;
  /**
   * The close reason that this transport reports for a refused connection. It varies because
   * browsers cannot tell a refusal from an unreachable host.
   */
  readonly refusedType: CloseReason["type"];
  dispose(): Promise<void>;
}
