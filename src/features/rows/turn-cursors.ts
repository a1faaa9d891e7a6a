/**
 * Encrypts the cursors of the tables that one turn reads, with the secrets of `search/cursor-keys`. A table
 * answers at once, so a turn that needs a secret which the node has yet to fetch is cut off, and retried.
 */
import { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { isBackgroundWork } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { CursorCipher, TableName } from "../../state/tables/row-page.ts";
import { isSealed, notYet, type KeyRing } from "../search/cursor-keys/key-ring.ts";

const retryAfterMs = 10;

export class TurnCursors implements CursorCipher {
  readonly #runtime: Runtime;
  readonly #keyRing: KeyRing;
  readonly #turn: Turn;

  constructor(runtime: Runtime, keyRing: KeyRing, turn: Turn) {
    this.#runtime = runtime;
    this.#keyRing = keyRing;
    this.#turn = turn;
  }

  seal(table: TableName, plain: string): string {
    const bound = Buffer.from(JSON.stringify([...table, plain])).toString("base64url");
    return this.#known(this.#keyRing.sealNow(bound));
  }

  open([entity, field]: TableName, cursor: string): string | undefined {
    // A caller could forge plain cursors to find hidden row keys. The timers and sends of 0.8.0 may still hold some.
    if (!isSealed(cursor)) return isBackgroundWork(this.#turn.request) ? cursor : undefined;
    const bound = this.#known(this.#keyRing.openNow(cursor));
    if (bound === undefined) return undefined;
    const parts = JSON.parse(Buffer.from(bound, "base64url").toString()) as readonly unknown[];
    return parts[0] === entity && parts[1] === field ? (parts[2] as string) : undefined;
  }

  /** The turn ends here, so that a handler which catches the error cannot take it for a bad cursor. */
  #known<T>(result: T | typeof notYet): T {
    if (result !== notYet) return result;
    const message = `${this.#turn.label}: this node is fetching the secret that encrypts cursors; nothing was changed`;
    const error = new LatticeError("unavailable", message, { retryAfterMs });
    this.#runtime.turns.abort(this.#turn, error);
    throw error;
  }
}
