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
import { InitialValues } from "./initial-values.ts";
import { useInsertionEffect } from "./newer-hooks.ts";

export interface ClientProviderProps<F> {
  /**
   * Makes a new client, as in `() => connect({ nodes, auth })`. The provider calls it in the
   * browser, retries it, and closes its clients. It also calls it to check who is signed in, when
   * the window gets the focus or another tab has another user.
   */
  readonly connect?: (() => PromiseLike<Client<F>>) | undefined;
  /**
   * The id of the principal for whom the page is rendered, or `null` if nobody is signed in. When it
   * changes, the children mount anew. With an id, they get no client of `connect` that is another's.
   */
  readonly user?: string | null | undefined;
  /** Called when `connect` finds that the user has signed in or out, or is now somebody else. */
  readonly onUserChange?: (() => void) | undefined;
  /** Your own client, instead of `connect`: `undefined` on the server, and a new one for each user. */
  readonly client?: Client<F> | undefined;
  readonly children?: ReactNode;
}

/** What a provider gives to its hooks. */
export interface Provided<F> extends Kept<F> {
  readonly first: FirstClient<F>;
  readonly user: string | null | undefined;
  readonly initials: InitialValues;
}

type Props<F> = ClientProviderProps<F> & { readonly context: Context<Provided<F> | null> };

type UserProps<F> = Props<F> & Pick<Provided<F>, "initials"> & Pick<KeeperOptions<F>, "lastUser">;

export function Provider<F>(props: Props<F>): ReactElement {
  checkProps(props);
  const [initials] = useState(() => new InitialValues());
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
  const [first] = useState(() => new FirstClient(props.client ?? undefined));
  const { client = props.client ?? undefined, error } = useKept(props, first);
  const value = useMemo(
    () => ({ client, error, first, user, initials }),
    [client, error, first, user, initials],
  );
  return createElement(context.Provider, { value }, createElement(Offer<F>, value), children);
}

function useKept<F>(props: UserProps<F>, first: FirstClient<F>): Kept<F> {
  const [kept, setKept] = useState<Kept<F>>({});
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
        // A call that waited on could run as whoever signs in next.
        if (next.error?.retryable === false) first.refuse(next.error);
        setKept(next);
      },
    });
    first.onWait = keeper.hurry;
    return () => keeper.close();
  }, [connects, first]);
  return kept;
}

/** Passes the first client to the waiting calls. As the first child, it precedes the effects of the others. */
function Offer<F>({ client, first }: Provided<F>): null {
  useEffect(() => first.offer(client), [client, first]);
  return null;
}
