/**
 * Keeps a page connected as its user. To learn whether somebody else has signed in, it opens
 * another connection and sees whom the nodes admit, because scripts may not be able to read the
 * cookie. The first connection and its retries take the same way.
 */
import type { Client } from "../client/client.ts";
import { isSameUser } from "../client/identity.ts";
import { clientDialBackOff, equalJitterMs } from "../model/back-off.ts";
import { LatticeError } from "../model/error.ts";
import { connectionStore } from "./connection-store.ts";
import { onPage, openTabs } from "./page-events.ts";
import { realTimers } from "./scope.ts";
import { report } from "./store.ts";

type Failure = Error & Partial<LatticeError>;

/** A page's client, or the reason why it has none. While it is first connecting, it has neither. */
export interface Kept<F> {
  readonly client?: Client<F> | undefined;
  readonly error?: Failure | undefined;
}

export interface KeeperOptions<F> {
  readonly connect: () => PromiseLike<Client<F>>;
  /** The user for whom the page was rendered: an id, `null` for nobody, or `undefined` if unknown. */
  readonly user: string | null | undefined;
  /** The last user who was signed in on this page. Their token may outlast their sign-out a little. */
  readonly lastUser: string | undefined;
  readonly onUserChange: () => void;
  readonly onChange: (kept: Kept<F>) => void;
}

/** A page that cannot connect as its user this often in a row is probably set up wrongly. */
const reportedFailureCount = 5;

export class ClientKeeper<F> {
  readonly #options: KeeperOptions<F>;
  readonly #stops: (() => void)[];
  readonly #tabs: ReturnType<typeof openTabs>;
  #client: Client<F> | undefined;
  #stopFollowing: (() => void) | undefined;
  /** The user whom the nodes admitted last, or `null` after a refusal. */
  #seen: string | null | undefined;
  #failureCount = 0;
  #timer: { cancel(): void } | undefined;
  #hasToldTabs = false;
  #isChecking = false;
  #isCheckDue = false;
  #isClosed = false;

  constructor(options: KeeperOptions<F>) {
    this.#options = options;
    // A visitor who is signed out may be admitted under any id.
    this.#seen = options.user ?? undefined;
    this.#tabs = openTabs((user) => {
      if (this.#seen === undefined || !isSameUser(user as string | null, this.#seen)) this.#check();
    });
    this.#stops = [
      onPage("focus", this.#check),
      onPage("online", this.hurry),
      onPage("offline", () => {
        if (this.#client || this.#seen === null) return;
        options.onChange({ error: new LatticeError("unavailable", "the browser is offline") });
      }),
    ];
    // Strict mode closes its first keeper at once, which then need not connect.
    void Promise.resolve().then(this.hurry);
  }

  /** Connects now if there is no client, instead of waiting for the next retry. */
  readonly hurry = (): void => {
    if (this.#client === undefined && !this.#isChecking) this.#check();
  };

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#tabs?.close();
    for (const stop of this.#stops) stop();
    this.#keep({});
  }

  /** Makes an attempt. One that is under way may have read the former cookie, so another follows it. */
  readonly #check = (): void => {
    this.#isCheckDue = this.#isChecking;
    if (this.#isChecking || this.#isClosed) return;
    this.#isChecking = true;
    this.#timer?.cancel();
    void this.#connect()
      .then(
        (client) => (this.#isClosed ? void client?.close() : client && this.#admitted(client)),
        (error: unknown) => this.#isClosed || this.#failed(error),
      )
      .finally(() => {
        this.#isChecking = false;
        if (this.#isCheckDue) this.#check();
      });
  };

  /** Returns a new client, unless the present one is still that of the browser's user. */
  async #connect(): Promise<Client<F> | undefined> {
    const { connect, user } = this.#options;
    const client = await connect();
    if (!("status" in Object(client)))
      throw new LatticeError("invalid_argument", "write connect={() => connect({ nodes })}");
    if (this.#client === undefined) return client;
    if (client === this.#client) return undefined;
    const { principal } = client.status();
    const isSame = isSameUser(principal, this.#seen ?? null);
    if (!isSame && typeof user === "string") return client;
    client.close().catch(reportLoss);
    if (isSame) return undefined;
    // Another user counts when seen twice, as some sites make up a guest's id for each connection.
    const second = await connect();
    return isSameUser(second.status().principal, principal) ? second : void second.close();
  }

  #admitted(client: Client<F>): void {
    const { user, lastUser } = this.#options;
    const { principal } = client.status();
    // A guest may be admitted under any id but that of the user who has signed out.
    const isWrong =
      user === null ? isSameUser(principal, lastUser ?? null) : !isSameUser(principal, user);
    if (principal !== undefined && isWrong) {
      client.close().catch(reportLoss);
      const message = `the page is for ${user ?? "a guest"}, but the nodes admit it as ${principal}`;
      this.#lose(new LatticeError("unauthenticated", message));
    } else {
      this.#failureCount = 0;
      this.#keep({ client });
      this.#follow(client);
    }
    if (principal !== undefined) this.#see(principal);
  }

  /** Notices when the client itself meets another user or a refusal, as it renews its token. */
  #follow(client: Client<F>): void {
    const first = client.status().principal ?? null;
    this.#stopFollowing = connectionStore(client).subscribe(({ principal, refusal }) => {
      const isSame = isSameUser(principal, first);
      if (!isSame) this.#keep({});
      if (!isSame || refusal !== undefined) this.#check();
    });
  }

  #failed(thrown: unknown): void {
    const error = (thrown instanceof Error ? thrown : new Error(String(thrown))) as Failure;
    const isRefused = error.code === "unauthenticated";
    // A client finds its own way back after an outage.
    if (!isRefused && this.#client !== undefined) return;
    // A visitor is refused until they sign in, which the page or another tab then tells.
    if (isRefused && this.#options.user === null) this.#keep({ error });
    else this.#lose(error);
    if (isRefused) this.#see(null);
  }

  /** Drops the client, and tries again later. */
  #lose(error: Failure): void {
    const { user } = this.#options;
    const isRefused = error.code === "unauthenticated";
    this.#keep({ error });
    // eslint-disable-next-line no-restricted-properties -- without a client, there is no platform to ask
    const delayMs = equalJitterMs(clientDialBackOff, this.#failureCount++, Math.random);
    this.#timer = realTimers.after(delayMs, this.#check);
    const isReported = isRefused
      ? user !== undefined && this.#failureCount === reportedFailureCount
      : error.retryable !== true && this.#failureCount === 1;
    if (isReported) report("the provider's connect", error);
  }

  #see(user: string | null): void {
    const isChange = !isSameUser(user, this.#seen);
    if (isChange || !this.#hasToldTabs) this.#tabs?.postMessage(user);
    this.#hasToldTabs = true;
    this.#seen = user;
    if (isChange) this.#options.onUserChange();
  }

  #keep(kept: Kept<F>): void {
    this.#stopFollowing?.();
    this.#client?.close().catch(reportLoss);
    this.#client = kept.client;
    this.#options.onChange(kept);
  }
}

/** Nobody awaits the closing of a kept client, so edits that it loses are logged. */
function reportLoss(error: unknown): void {
  report("closing the client", error);
}
