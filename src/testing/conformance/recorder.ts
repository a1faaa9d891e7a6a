/** The handlers of a connection under test, which record all events in order. */
import type { CloseReason, Connection, ConnectionHandlers } from "../../transport/transport.ts";

/** Records the events of a connection in order, and lets tests wait for them. */
export class Recorder implements ConnectionHandlers {
  readonly frames: Uint8Array[] = [];
  readonly events: string[] = [];
  ended: { readonly code: number; readonly reason: CloseReason } | undefined;
  endCount = 0;
  #connection: Connection | undefined;
  #wanted: (() => void)[] = [];

  get connection(): Connection {
    if (this.#connection === undefined) throw new Error("no connection yet");
    return this.#connection;
  }

  set connection(connection: Connection) {
    this.#connection = connection;
  }

  /** How the connection ended, or "" while it is open. */
  get endType(): CloseReason["type"] | "" {
    return this.ended?.reason.type ?? "";
  }

  get endMessage(): string {
    return this.ended?.reason.message ?? "";
  }

  open(): void {
    this.#record("open");
  }

  frame(frame: Uint8Array): void {
    this.frames.push(frame);
    this.#record("frame");
  }

  drain(): void {
    this.#record("drain");
  }

  close(code: number, reason: CloseReason): void {
    this.ended = { code, reason };
    this.endCount += 1;
    this.#record(`close ${code} ${reason.type}`);
  }

  /**
   * Resolves once `condition` is true. It is checked immediately and after each connection event.
   */
  until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (!condition()) return;
        this.#wanted = this.#wanted.filter((each) => each !== check);
        resolve();
      };
      this.#wanted.push(check);
      check();
    });
  }

  opened(): Promise<void> {
    return this.until(() => this.events.includes("open") || this.ended !== undefined);
  }

  closed(): Promise<void> {
    return this.until(() => this.ended !== undefined);
  }

  #record(event: string): void {
    this.events.push(event);
    for (const check of [...this.#wanted]) check();
  }
}
