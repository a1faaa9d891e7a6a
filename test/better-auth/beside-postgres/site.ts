/** A site of Better Auth that notes its answers, without what is random in them. */
import { betterAuth, type BetterAuthOptions } from "better-auth";

export type Migrate = (options: BetterAuthOptions) => Promise<unknown>;
/** What the steps read of an answer or a mail. */
export type Answer = Record<"id" | "token" | "otp" | "user_code", string> &
  Record<"user" | "member", { id: string }>;
export type Visit = (step: string, path: string, body?: object) => Promise<Answer>;

export const password = "long enough";
const baseURL = "http://127.0.0.1";

export async function openSite(
  answers: Map<string, unknown>,
  migrate: Migrate,
  more: BetterAuthOptions,
) {
  const options: BetterAuthOptions = {
    baseURL,
    secret: "a secret of at least thirty-two characters",
    logger: { disabled: true },
    // Better Auth would print the error of each request that fails.
    onAPIError: { throw: true },
    ...more,
    emailAndPassword: {
      enabled: true,
      password: {
        hash: (text) => Promise.resolve(text),
        verify: (given) => Promise.resolve(given.hash === given.password),
      },
      ...more.emailAndPassword,
    },
  };
  const auth = betterAuth({ ...options, database: (await migrate(options)) as never });
  function note(step: string, answer: unknown, isSorted: boolean): void {
    if (answers.has(step)) throw new Error(`two steps are called "${step}"`);
    answers.set(step, steady(JSON.parse(JSON.stringify(answer ?? null)), isSorted));
  }
  /** Returns a browser with cookies of its own. */
  function visitor(): Visit {
    const cookies = new Map<string, string>();
    return async (step, path, body) => {
      const cookie = [...cookies.values()].join("; ");
      const headers = { origin: baseURL, "content-type": "application/json", cookie };
      const sent = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
      const response = await auth
        .handler(new Request(`${baseURL}/api/auth${path}`, { headers, ...sent }))
        .catch(() => new Response(null, { status: 500 }));
      for (const line of response.headers.getSetCookie())
        cookies.set(line.split("=")[0]!, line.split(";")[0]!);
      const answer = (await response.json().catch(() => null)) as Answer;
      note(step, { status: response.status, answer }, path.includes("sortBy"));
      return answer;
    };
  }
  /** Notes the result of an operation of the adapter. The texts of errors differ, so only their presence counts. */
  async function ask(step: string, result: Promise<unknown>, isSorted = false): Promise<void> {
    note(step, await result.catch(() => "refused"), isSorted);
  }
  const { adapter, internalAdapter } = await auth.$context;
  return { adapter, internalAdapter, visitor, ask };
}

const secrets =
  /^(token|url|\w+URI|verification_uri_complete|(user|device)_code|backupCodes|kid|[nx])$/;

function steady(value: unknown, isSorted: boolean): unknown {
  if (typeof value === "string") {
    const isRecent = /^\d{4}-.*Z$/.test(value) && Date.parse(value) > Date.now() - 3_600_000;
    return isRecent ? "a time" : value.replaceAll(/[a-z\d]{32}/gi, "an id");
  }
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    const items = value.map((item) => steady(item, isSorted));
    const hasRows = typeof items[0] === "object" && !isSorted;
    // Without an order, PostgreSQL returns rows as they happen to lie on its disk.
    return hasRows
      ? items.sort((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)))
      : items;
  }
  const entries = Object.entries(value).sort(([a], [b]) => a.localeCompare(b));
  return Object.fromEntries(
    entries.map(([key, own]) => [
      key,
      own && secrets.test(key) ? "a secret" : steady(own, isSorted),
    ]),
  );
}
