/** The component that gives the hooks their client. */
import {
  createElement,
  useEffect,
  useMemo,
  useRef,
  useState,
  type Context,
  type ReactElement,
  type ReactNode,
} from "react";
import type { Client } from "../client/client.ts";
import { LatticeError } from "../model/error.ts";
import { ClientKeeper, type KeeperOptions, type Kept } from "../stores/client-keeper.ts";
import { FirstClient } from "../stores/first-client.ts";
import { Writable, type Store } from "../stores/store.ts";
import { InitialOwners } from "./initial-values.ts";
import { useInsertionEffect, useSyncExternalStore } from "./newer-hooks.ts";

export interface ClientProviderProps<F> {
  /**
   * Makes a new client, as in `() => connect({ nodes, auth })`. The provider calls it in the
   * browser, retries it, and closes its clients. It also calls it to check who is signed in, when
   * the window gets the focus or another tab has another user.
   */
  readonly connect?: (() => PromiseLike<Client<F>>) | undefined;
  /**
   * The id of the principal for whom the page is rendered, or `null` if nobody is signed in. When it
   * changes, the children mount anew. If `connect` signs in as anyone but this id, the provider closes
   * that client, and the status is `signed-out`.
   */
  readonly user?: string | null | undefined;
  /** Called when `connect` finds that the user has signed in or out, or is now somebody else. */
  readonly onUserChange?: (() => void) | undefined;
  /** Your own client, instead of `connect`: `undefined` on the server, and a new one for each user. */
  readonly client?: Client<F> | undefined;
  readonly children?: ReactNode;
}

/** What a provider gives to its hooks. */
export interface Provided<F> {
  /** The client that the application manages itself. */
  readonly client: Client<F> | undefined;
  /**
   * The outcome of `connect`. It is a store, because a change of the context would make React discard
   * the server's HTML in each `<Suspense>` that has not hydrated yet.
   */
  readonly kept: Store<Kept<F>>;
  readonly first: FirstClient<F>;
  readonly user: string | null | undefined;
  readonly initials: InitialOwners;
}

/** What a provider gives, with its present client or error. */
export type Current<F> = Provided<F> & Kept<F>;

const connecting = {};

export function useCurrent<F>(provided: Provided<F>): Current<F> {
  const { subscribe, get } = provided.kept;
  return { ...provided, ...useSyncExternalStore<Kept<F>>(subscribe, get, () => connecting) };
}

type Props<F> = ClientProviderProps<F> & { readonly context: Context<Provided<F> | null> };

type UserProps<F> = Props<F> & Pick<Provided<F>, "initials"> & Pick<KeeperOptions<F>, "lastUser">;

export function Provider<F>(props: Props<F>): ReactElement {
  checkProps(props);
  const [initials] = useState(() => new InitialOwners());
  const { user } = props;
  const [lastUser, setLastUser] = useState<string>();
  if (typeof user === "string" && user !== lastUser) setLastUser(user);
  const key = JSON.stringify({ user });
  return createElement(UserProvider<F>, { ...props, initials, lastUser, key });
}

function checkProps({ connect, client, user }: Partial<Record<keyof Props<never>, unknown>>): void {
  const wrong = (advice: string): Error =>
    new LatticeError("invalid_argument", `ClientProvider: ${advice}`);
  if (connect && client) throw wrong("pass either connect or client");
  if (connect && typeof connect !== "function")
    throw wrong("write connect={() => connect({ nodes })}");
  if (typeof (user ?? "") !== "string") throw wrong("user must be an id as a string, or null");
}

/** The provider for one user. Nothing in it or below it outlives a change of user. */
function UserProvider<F>(props: UserProps<F>): ReactElement {
  const { context, user, initials, children } = props;
  const client = props.client ?? undefined;
  const [first] = useState(() => new FirstClient(client));
  const { kept, lost } = useKept(props, first);
  // Strict mode does not run this kind of effect twice, so its cleanup means that the provider is gone.
  useInsertionEffect(() => {
    const why = "the provider's user has changed, or it was removed; the call did not run";
    return () => first.refuse(new LatticeError("cancelled", why));
  }, [first]);
  // The loss of a client renews the context, which also reaches what `<Activity>` hides.
  const value = useMemo(
    () => ({ client, kept, first, user, initials }),
    [client, kept, lost, first, user, initials],
  );
  return createElement(context.Provider, { value }, createElement(Offer<F>, value), children);
}

function useKept<F>(props: UserProps<F>, first: FirstClient<F>) {
  const [kept] = useState(() => new Writable<Kept<F>>(connecting));
  const [lost, setLost] = useState<Client<F>>();
  const latest = useRef(props);
  useInsertionEffect(() => {
    latest.current = props;
  });
  const connects = Boolean(props.connect);
  useEffect(() => {
    if (!connects) return undefined;
    const keeper = new ClientKeeper({
      user: latest.current.user,
      lastUser: latest.current.lastUser,
      connect: () => latest.current.connect!(),
      onUserChange: () => latest.current.onUserChange?.(),
      onChange(next) {
        // If the calls kept waiting, they could run as whoever signs in next.
        if (next.error?.retryable === false) first.refuse(next.error);
        const { client } = kept.get();
        if (client) setLost(client);
        kept.set(next);
      },
    });
    first.onWait = keeper.hurry;
    return () => keeper.close();
  }, [connects, first, kept]);
  return { kept, lost };
}

/** Passes the first client to the waiting calls. As the first child, it precedes the effects of the others. */
function Offer<F>(provided: Provided<F>): null {
  const { client, first } = useCurrent(provided);
  useEffect(() => first.offer(client), [client, first]);
  return null;
}
