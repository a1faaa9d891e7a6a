/**
 * `connect({ offline })`: lets a client start without a connection, and stores calls and documents
 * until a node is reachable.
 */
import type { HandleCall } from "../../definition/calling/handle.ts";
import { LatticeError } from "../../model/error.ts";
import { pause } from "../../platform/pause.ts";
import type { RoutingTable } from "../../routing/routing-table.ts";
import type { Transport } from "../../transport/transport.ts";
import type { TableMessage } from "../../wire/messages.ts";
import type { Credentials } from "../credentials.ts";
import type { LiveDocument } from "../documents/live-document.ts";
import type { CopyStore } from "../documents/local-copy.ts";
import type { DocumentHost } from "../documents/open-document.ts";
import type { Identity, User } from "../identity.ts";
import { CallQueue, type Sender } from "./call-queue.ts";
import {
  openDatabase,
  storageFailed,
  storeUser,
  type Database,
  type KeptCopy,
} from "./database.ts";
import type { OfflineOptions } from "./offline-options.ts";
import { StoredCopies } from "./stored-copies.ts";

/** What offline mode needs of a client's connection. */
export interface OfflineHost extends Sender, DocumentHost {
  readonly table: RoutingTable;
  readonly identity: Identity;
  readonly links: Sender["links"] & { readonly auth: Credentials | undefined; start(): void };
  opened(): Promise<void>;
  close(): Promise<void>;
  /**
   * Validates a call before it is stored.
   * @throws LatticeError for an unknown function or an invalid input
   */
  check(call: HandleCall): void;
  open<F>(
    functionName: string,
    key: string,
    store: CopyStore | undefined,
    user: User,
  ): Promise<LiveDocument<F>>;
}

/** How long `connect` waits for a node before it starts from stored data. */
const startMs = 1_000;
const startLookMs = 20;
const upkeepMs = 2_000;
/**
 * How long to wait for the cluster to save one locally stored document before moving on to the
 * next. It exceeds `mergePatienceMs`, the time for which a document update may be retried.
 */
const saveMsMax = 120_000;

export class Offline {
  /**
   * The client's transport, wrapped so that each dial makes the offline queue abort its call in
   * flight if the client is disconnected or the call is too old to retry safely.
   */
  readonly transport: Transport;
  readonly #options: OfflineOptions;
  readonly #end = new AbortController();
  #host!: OfflineHost;
  #database!: Database;
  #copies!: StoredCopies;
  #calls: CallQueue | undefined;
  #storedFunctions: unknown;
  /** The user as last stored by this client, in JSON. An unknown user is not worth storing. */
  #storedUser = "{}";
  /**
   * The ids of locally stored documents whose edits could not be saved because of a non-retryable
   * error. They are skipped until the next page load.
   */
  readonly #givenUp = new Set<string>();

  /** @throws LatticeError `invalid_argument` for invalid options */
  constructor(options: OfflineOptions, transport: Transport) {
    const { name, onSettled = () => undefined, ...unknown } = { ...options };
    if (
      typeof name !== "string" ||
      typeof onSettled !== "function" ||
      Object.keys(unknown).length > 0
    ) {
      throw new LatticeError(
        "invalid_argument",
        "connect: offline must be { name, onSettled? }, with a name for each user",
      );
    }
    this.#options = { ...options, name: `latticework ${name}` };
    this.transport = {
      listen: transport.listen.bind(transport),
      dial: (...how) => {
        // Deferred, to avoid re-entering the client while it dials.
        this.#host.platform.timers.defer(() => this.#calls?.checkAttempt());
        return transport.dial(...how);
      },
    };
  }

  /**
   * Opens the storage and starts connecting. Only the first start needs a node, to learn the
   * cluster's functions.
   */
  async start(host: OfflineHost): Promise<void> {
    try {
      await this.#start(host);
    } catch (error) {
      await host.close();
      if (error instanceof LatticeError) throw error;
      storageFailed(error);
    }
  }

  async #start(host: OfflineHost): Promise<void> {
    const { table, links, platform } = (this.#host = host);
    this.#database = await openDatabase(this.#options.name);
    this.#copies = new StoredCopies(this.#database, platform, host.identity);
    host.dependants.add(this);
    const known = await this.#database.get("cluster", "table");
    if (known === undefined) await host.opened();
    else {
      table.apply(known as TableMessage);
      links.start();
    }
    const until = platform.clock.now() + startMs;
    while (!links.isConnected && platform.clock.now() < until)
      await pause(platform.timers, startLookMs, this.#end.signal);
    await this.#assumeUser();
    await Promise.all([this.#storeTable(), this.#storeUser()]);
    this.#calls = new CallQueue(this.#database, host, this.#options);
    void this.#keepUp();
  }

  async #assumeUser(): Promise<void> {
    const { identity } = this.#host;
    const last = ((await this.#database.get("cluster", "user")) ?? {}) as User;
    const canTokenTell = !identity.isConfirmed && last.subject !== undefined;
    identity.assume(canTokenTell ? await this.#tokenSoon() : undefined);
    if (identity.mayBe(last)) Object.assign(identity.user, { ...last, ...identity.user });
  }

  /** Returns the client's token, unless `auth` fails or is slow, as it may be without a network. */
  async #tokenSoon(): Promise<string | undefined> {
    const { links, platform } = this.#host;
    const end = new AbortController();
    const late = pause(platform.timers, startMs, end.signal).then(() => undefined);
    try {
      return (await Promise.race([links.auth?.(), late])) ?? undefined;
    } catch {
      return undefined;
    } finally {
      end.abort();
    }
  }

  userChanged(): void {
    this.#calls?.userChanged();
    this.#storeUser().catch((error: unknown) => {
      this.#host.platform.logger.error("the user could not be stored in the browser", { error });
    });
  }

  async #storeUser(): Promise<void> {
    const { user, isConfirmed } = this.#host.identity;
    const text = JSON.stringify(user);
    if (!isConfirmed || text === this.#storedUser) return;
    await storeUser(this.#database, user);
    this.#storedUser = text;
  }

  /**
   * Stores and queues a call of a stateful handler. Other calls, and any with a timeout or signal,
   * are sent directly.
   */
  readonly call = async (call: HandleCall): Promise<unknown> => {
    const { timeoutMs, signal } = call.options;
    const entry = this.#host.table.functions.get(call.functionName);
    const isHandler = entry?.stateless === false && entry.handlers.includes(call.operation);
    if (!isHandler || (timeoutMs ?? signal) !== undefined || this.#host.isClosing)
      return this.#host.call(call);
    this.#host.check(call);
    return this.#calls!.add(call);
  };

  async open<F>(functionName: string, key: string): Promise<LiveDocument<F>> {
    const { user } = this.#host.identity;
    const store = this.#host.isClosing
      ? undefined
      : await this.#copies.take(functionName, key).catch(storageFailed);
    return this.#host.open(functionName, key, store, user);
  }

  async close(): Promise<void> {
    this.#end.abort();
    const documents = [...this.#host.dependants].filter((other) => other !== this);
    await Promise.allSettled([
      this.#calls?.close(),
      ...documents.map((document) => document.close()),
    ]);
    (this.#database as unknown as { close(): void }).close();
  }

  async #keepUp(): Promise<void> {
    const { platform, links } = this.#host;
    const { signal } = this.#end;
    for (;;) {
      // The page first gets the time to open its documents itself.
      await pause(platform.timers, upkeepMs, signal);
      if (signal.aborted) return;
      if (!links.isConnected) continue;
      await Promise.all([this.#storeTable(), this.#storeUser(), this.#saveLeftOver()]).catch(
        (error: unknown) => {
          if (!signal.aborted) platform.logger.warn("kept edits could not be saved", { error });
        },
      );
    }
  }

  async #storeTable(): Promise<void> {
    const { functions, partitionCount } = this.#host.table;
    if (functions === this.#storedFunctions) return;
    this.#storedFunctions = functions;
    const nobody = {
      type: "table",
      version: 0,
      tableId: 0,
      full: true,
      members: [],
      owners: [],
    } as const;
    await this.#database.put(
      "cluster",
      { ...nobody, partitionCount, functions: [...functions.values()] },
      "table",
    );
  }

  /** Sends the user's unsaved edits of stored documents that no tab has open. */
  async #saveLeftOver(): Promise<void> {
    const { identity } = this.#host;
    const { user } = identity;
    for (const copy of await this.#copies.unsaved()) {
      const store = this.#givenUp.has(copy.id) ? undefined : await this.#copies.tryTake(copy);
      if (store === undefined) continue;
      await this.#save(copy, store, user).catch((error: unknown) => {
        if (user !== identity.user) return;
        if (!(error as LatticeError).retryable) this.#givenUp.add(copy.id);
        throw error;
      });
    }
  }

  async #save({ functionName, key }: KeptCopy, store: CopyStore, user: User): Promise<void> {
    const { platform, links } = this.#host;
    const { signal } = this.#end;
    const document = await this.#host.open(functionName, key, store, user);
    document.on("refused", (reason) =>
      platform.logger.warn("a kept edit was refused", { functionName, key, reason }),
    );
    const saved = document.saved();
    saved.catch(() => undefined);
    const until = platform.clock.now() + saveMsMax;
    // Without a connection the copy is left to the page.
    while (
      !document.isSaved &&
      links.isConnected &&
      !signal.aborted &&
      platform.clock.now() < until
    ) {
      await Promise.race([saved, pause(platform.timers, upkeepMs, signal)]);
    }
    await document.close();
  }
}
