/**
 * A listening socket that the parent process has bound, as with systemd's socket activation. The
 * parent keeps it open, so connections wait in the kernel's queue while no node is running.
 */
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { LatticeError } from "../../model/error.ts";

export class InheritedSocket {
  readonly address: AddressInfo;
  readonly #server: Server;
  #take: ((socket: Socket) => void) | undefined;
  /** Connections accepted before `open` was called, still unread; `undefined` after that call. */
  #held: Socket[] | undefined = [];

  private constructor(server: Server, address: AddressInfo) {
    this.#server = server;
    this.address = address;
    server.on("connection", (socket) => {
      if (this.#held === undefined) this.#pass(socket);
      else this.#held.push(socket.on("error", () => socket.destroy()));
    });
  }

  /**
   * Starts listening on an inherited file descriptor.
   * @throws LatticeError `invalid_argument` unless it is a TCP socket that can listen
   */
  static async take(fd: number): Promise<InheritedSocket> {
    const server = createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true });
    const problem = await new Promise<Error | undefined>((resolve) => {
      server.once("error", resolve).listen({ fd }, () => resolve(undefined));
    });
    const address = problem === undefined ? server.address() : null;
    if (address !== null && typeof address === "object")
      return new InheritedSocket(server, address);
    server.close();
    const way = "pass a TCP socket, such as ListenStream=127.0.0.1:7400 with Accept=no";
    throw new LatticeError("invalid_argument", `cannot listen on descriptor ${fd}: ${way}`, {
      cause: problem,
    });
  }

  /** Passes the inherited socket's connections to `server`, which does not listen itself. */
  feed(server: Server): void {
    this.#take = (socket) => server.emit("connection", socket);
    // An HTTP server enforces its timeouts only after this event.
    server.emit("listening");
  }

  /** Starts serving connections, beginning with those that were held. */
  open(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const socket of held) if (!socket.destroyed) this.#pass(socket);
  }

  close(): void {
    if (this.#server.listening) this.#server.close();
    for (const socket of this.#held ?? []) socket.destroy();
  }

  #pass(socket: Socket): void {
    this.#take?.(socket);
    socket.resume();
  }
}
