/** Sends one request with `fetch`, and follows its redirects as the Fetch standard does. */
import { withLogin, withoutLogin } from "../../model/address-login.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { httpCallPath } from "../../wire/http-call.ts";
import { readFailure, readResponse, type Exchange, type Heard } from "./responses.ts";

export interface Sender {
  readonly fetch: ((request: Request) => Response | Promise<Response>) | undefined;
  /** The headers of every request, with names in lowercase. */
  readonly headers: Readonly<Record<string, string>>;
  /** Each node's address as it was given, by that address without its login. */
  readonly addresses: ReadonlyMap<string, string>;
}

interface Sending {
  readonly body: Uint8Array;
  readonly signal: AbortSignal;
  readonly heard: Heard;
}

/** The limit of the Fetch standard. */
const redirectsMax = 20;
const redirectsToGet = [301, 302, 303];
const redirectStatuses = [...redirectsToGet, 307, 308];

/** Rejects only with what a framework throws from `fetch` to steer its rendering. */
export async function exchange(sender: Sender, node: string, sending: Sending): Promise<Exchange> {
  let isAnswered = false;
  const heard: Heard = (isOutcome) => {
    isAnswered = true;
    sending.heard(isOutcome);
  };
  try {
    return await following(sender, node, { ...sending, heard });
  } catch (error) {
    if (isControlFlow(Object(error) as Record<string, unknown>)) throw error;
    return readFailure(error, isAnswered);
  }
}

async function following(sender: Sender, node: string, sending: Sending): Promise<Exchange> {
  let headers = withLogin(sender.headers, sender.addresses.get(node)!);
  let url = `${node}/fn/${httpCallPath}`;
  for (let count = 0; count <= redirectsMax; count++) {
    const response = await post(sender, url, { ...sending, headers, redirect: "manual" });
    const { status, type } = response;
    if (type !== "opaqueredirect" && !redirectStatuses.includes(status))
      return readResponse(response, sending.heard);
    const target = targetOf(await locationOf(response, sender, url, sending.signal), url);
    if (target === undefined) return misfit("it redirects, but to no address that can be used");
    // The query is left out, because that of a sign-in page may hold secrets.
    const redirects = `it redirects to ${target.origin}${target.pathname}`;
    if (redirectsToGet.includes(status))
      return misfit(`${redirects} with status ${status}, which drops the call's body`);
    if (target.origin !== new URL(url).origin) {
      // Without them, the call would run as a guest's.
      if ("authorization" in sender.headers || "cookie" in sender.headers)
        return misfit(`${redirects}, and tokens and cookies are not sent on to another origin`);
      const { "proxy-authorization": _, ...others } = sender.headers;
      headers = others;
    }
    url = withoutLogin(target.href);
  }
  return misfit(`it redirects more than ${redirectsMax} times`);
}

function post(
  { fetch: ownFetch }: Sender,
  url: string,
  {
    body,
    signal,
    headers,
    redirect,
  }: Omit<Sending, "heard"> & Pick<RequestInit, "headers" | "redirect">,
): Response | Promise<Response> {
  privacy ??= supportedPrivacy();
  const init = { method: "POST", body, signal, headers, redirect, ...privacy } as RequestInit;
  return ownFetch ? ownFetch(new Request(url, init)) : fetch(url, init);
}

/** Returns where a redirect leads. Browsers hide that, so an empty request without credentials finds out. */
async function locationOf(redirect: Response, sender: Sender, url: string, signal: AbortSignal) {
  redirect.body?.cancel().catch(noop);
  if (redirect.type !== "opaqueredirect") return redirect.headers.get("location");
  try {
    const response = await post(sender, url, { body: noBytes, signal, redirect: "follow" });
    // A node refuses such a request. What accepts it is some other page, such as one to sign in.
    return response.redirected && !response.ok ? response.url : null;
  } catch {
    return null;
  }
}

function targetOf(location: string | null, base: string): URL | undefined {
  try {
    const target = location === null ? undefined : new URL(location, base);
    return /^https?:$/.test(target?.protocol ?? "") ? target : undefined;
  } catch {
    return undefined;
  }
}

function misfit(problem: string): Exchange {
  return { type: "misfit", problem, advice: "list the address at which the nodes answer" };
}

let privacy: object | undefined;

/**
 * Returns the options that keep out caches, and a browser's cookies, whose user could change between
 * attempts. workerd throws for options that its compatibility date lacks; it caches no `POST`.
 */
function supportedPrivacy(): object {
  const options = { cache: "no-store", credentials: "omit" } as const;
  try {
    new Request("http://localhost", options);
    return options;
  } catch {
    return {};
  }
}

/** Whether Next.js or React has thrown this to stop prerendering a page. */
function isControlFlow(thrown: Record<string, unknown>): boolean {
  return "digest" in thrown || "$$typeof" in thrown || thrown["code"] === "NEXT_STATIC_GEN_BAILOUT";
}
