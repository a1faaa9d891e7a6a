/** The HTTP layer: checks who is calling and what they send, and leaves the rest to a store. */
import { randomBytes } from "node:crypto";
import { Hono, type Context } from "hono";
import { bodyLimit } from "hono/body-limit";
import { cors } from "hono/cors";
import { HTTPException } from "hono/http-exception";
import type { ContentfulStatusCode as Status } from "hono/utils/http-status";
import { LatticeError, type ErrorCode } from "latticework";
import { ZodError, type ZodType } from "zod";
import { hashPassword, isPassword, issueToken, userOfToken } from "./credentials.ts";
import * as inputs from "./inputs.ts";
import type { Account, Stamp, Store, Viewer } from "./model.ts";

const requestBytesMax = 2 ** 20;
const popularTagCount = 20;

/** Each request brings its store: `api.fetch(request, { store })`. */
export function createApi(tokenSecret: string) {
  const me = (c: Context) =>
    userOfToken(tokenSecret, tokenOf(c)) ??
    refuse(401, "token", tokenOf(c) ? "is invalid" : "is missing");
  const viewer = (c: Context): Viewer => (tokenOf(c) === "" ? null : me(c));
  const allowOrigins = cors();
  const tooLarge = () => refuse(413, "body", "is too large");
  const limitBody = bodyLimit({ maxSize: requestBytesMax, onError: tooLarge });

  const api = new Hono<{ Bindings: { store: Store } }>().basePath("/api");
  // These two middlewares are costly, so they run only for the requests that need them.
  api.use((c, next) => (c.req.header("origin") === undefined ? next() : allowOrigins(c, next)));
  api.on(["POST", "PUT"], "*", (c, next) =>
    Number(c.req.header("content-length")) <= requestBytesMax ? next() : limitBody(c, next),
  );
  api.onError((error, c) => {
    const [status, errors] = explain(error);
    return c.json({ errors }, status);
  });

  api.post("/users", async (c) => {
    const { password, ...user } = (await bodyOf(c, inputs.registration)).user;
    const passwordHash = await hashPassword(password);
    const account = await found("user", c.env.store.register({ ...user, passwordHash }));
    return c.json(userOf(account, issueToken(tokenSecret, account.id)), 201);
  });
  api.post("/users/login", async (c) => {
    const { email, password } = (await bodyOf(c, inputs.login)).user;
    const account = await c.env.store.accountByEmail(email);
    const isRight = await isPassword(password, account?.passwordHash);
    if (!account || !isRight) refuse(401, "credentials", "invalid");
    return c.json(userOf(account, issueToken(tokenSecret, account.id)));
  });
  api.get("/user", async (c) =>
    c.json(userOf(await found("user", c.env.store.account(me(c))), tokenOf(c))),
  );
  api.put("/user", async (c) => {
    const id = me(c);
    const { password, ...user } = (await bodyOf(c, inputs.settings)).user;
    const change = password ? { ...user, passwordHash: await hashPassword(password) } : user;
    return c.json(userOf(await found("user", c.env.store.updateAccount(id, change)), tokenOf(c)));
  });

  api.get("/profiles/:name", async (c) =>
    c.json({
      profile: await found("profile", c.env.store.profile(viewer(c), c.req.param("name"))),
    }),
  );
  api.on(["POST", "DELETE"], "/profiles/:name/follow", async (c) => {
    await c.env.store.follow(me(c), c.req.param("name"), c.req.method === "POST");
    return c.json({
      profile: await found("profile", c.env.store.profile(me(c), c.req.param("name"))),
    });
  });

  api.get("/articles", async (c) => {
    const query = c.req.query();
    return c.json(
      await c.env.store.list(viewer(c), inputs.filter.parse(query), inputs.paging.parse(query)),
    );
  });
  api.get("/articles/feed", async (c) =>
    c.json(await c.env.store.feed(me(c), inputs.paging.parse(c.req.query()))),
  );
  api.post("/articles", async (c) => {
    const article = { ...stampOf(me(c)), ...(await bodyOf(c, inputs.article)).article };
    return c.json(
      { article: await c.env.store.publish({ ...article, slug: slugOf(article.title) }) },
      201,
    );
  });
  api.get("/articles/:slug", async (c) =>
    c.json({
      article: await found("article", c.env.store.article(viewer(c), c.req.param("slug"))),
    }),
  );
  api.put("/articles/:slug", async (c) => {
    const { author, updatedAt } = stampOf(me(c));
    const { article } = await bodyOf(c, inputs.edit);
    await c.env.store.edit(author, c.req.param("slug"), { ...article, updatedAt });
    return c.json({
      article: await found("article", c.env.store.article(author, c.req.param("slug"))),
    });
  });
  api.delete("/articles/:slug", async (c) => {
    await c.env.store.remove(me(c), c.req.param("slug"));
    return c.body(null, 204);
  });
  api.on(["POST", "DELETE"], "/articles/:slug/favorite", async (c) => {
    const on = c.req.method === "POST";
    return c.json({
      article: await found("article", c.env.store.favorite(me(c), c.req.param("slug"), on)),
    });
  });

  api.get("/articles/:slug/comments", async (c) =>
    c.json({
      comments: await found("article", c.env.store.comments(viewer(c), c.req.param("slug"))),
    }),
  );
  api.post("/articles/:slug/comments", async (c) => {
    const comment = { ...stampOf(me(c)), ...(await bodyOf(c, inputs.comment)).comment };
    return c.json(
      { comment: await found("article", c.env.store.comment(c.req.param("slug"), comment)) },
      201,
    );
  });
  api.delete("/articles/:slug/comments/:id", async (c) => {
    const { slug, id } = c.req.param();
    await c.env.store.removeComment(me(c), slug, inputs.commentId.parse(id));
    return c.body(null, 204);
  });

  api.get("/tags", async (c) => c.json({ tags: await c.env.store.tags(popularTagCount) }));
  return api;
}

function tokenOf(c: Context): string {
  return c.req.header("authorization")?.replace(/^Token ?/, "") ?? "";
}

async function bodyOf<T>(c: Context, schema: ZodType<T>): Promise<T> {
  return schema.parse(await c.req.json().catch(() => refuse(422, "body", "must be JSON")));
}

function userOf({ email, username, bio, image }: Account, token: string) {
  return { user: { email, username, bio: bio || null, image: image || null, token } };
}

function stampOf(author: string): Stamp {
  const now = new Date().toISOString();
  return { author, createdAt: now, updatedAt: now };
}

/** An article keeps its slug when its title changes, so that links keep working. */
function slugOf(title: string): string {
  const words = title.toLowerCase().slice(0, 60).match(/\w+/g) ?? [];
  return [...words, randomBytes(6).toString("hex")].join("-");
}

async function found<T>(name: string, result: Promise<T>): Promise<NonNullable<T>> {
  return (await result) ?? refuse(404, name, "not found");
}

function refuse(status: Status, name: string, message: string): never {
  throw new HTTPException(status, { message, cause: name });
}

const refusals: Partial<Record<ErrorCode, [Status, string]>> = {
  permission_denied: [403, "forbidden"],
  not_found: [404, "not found"],
  already_exists: [409, "has already been taken"],
  too_large: [413, "is too large"],
  invalid_argument: [422, "is invalid"],
};

/** Callers learn why they were refused. The details of any other failure go only to the log. */
function explain(error: Error): [Status, errors: Record<string, string[]>] {
  if (error instanceof HTTPException)
    return [error.status, { [String(error.cause)]: [error.message] }];
  if (error instanceof ZodError) {
    const errors: Record<string, string[]> = {};
    for (const { path, message } of error.issues)
      (errors[path.findLast((step) => typeof step === "string") ?? "body"] ??= []).push(message);
    return [422, errors];
  }
  if (error instanceof LatticeError) {
    if (error.retryable) return [503, { server: ["is busy, please try again"] }];
    const { name = "body" } = (error.data ?? {}) as { name?: string };
    const refusal = refusals[error.code];
    if (refusal) return [refusal[0], { [name]: [refusal[1]] }];
  }
  console.error(error);
  return [500, { server: ["has failed"] }];
}
