/** The client of both sites. It sends each of them the same requests. */
import assert from "node:assert/strict";
import { Agent, request, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { issueToken } from "../../../examples/realworld/credentials.ts";
import type { Caller } from "../../lib/subject.ts";
import { drawing, endpoints, times, tokenSecret, userId, type Request } from "./data.ts";

/** Only an agent with a timeout closes an idle connection before the time that its server has announced. */
const agent = new Agent({ keepAlive: true, timeout: 600_000 });
const mix = Object.values(endpoints).flatMap(([percent, make]) => times(percent, () => make));
/** A step that shares no factor with 100 spreads the endpoints, and keeps their shares exact. */
const mixStep = 37;

export async function visitors(
  [origin = ""]: readonly string[],
  draw = drawing("requests"),
): Promise<Caller> {
  let count = 0;
  const next = (name: string) => (endpoints[name]?.[1] ?? mix[(count++ * mixStep) % 100]!)(draw);
  const of = (name: string): Caller => ({
    async call() {
      const { status, body } = await send(origin, draw.userId(), next(name));
      assert.ok(status < 300, body);
    },
  });
  return {
    ...of("mix"),
    of,
    async sample() {
      const answers = [];
      for (const one of times(200, () => next("mix")))
        answers.push([one, comparable(await send(origin, draw.userId(), one))]);
      for (const one of rareRequests)
        answers.push([one, comparable(await send(origin, userId(1), one))]);
      return answers;
    },
  };
}

const newUser = { username: "ann", email: "ann@example.org", password: "made-up password" };
const rareRequests: readonly Request[] = [
  ["POST", "/users", { user: newUser }],
  ["POST", "/users/login", { user: newUser }],
  ["PUT", "/user", { user: { username: "user2" } }],
  ["PUT", "/user", { user: { bio: "new" } }],
  ["POST", "/profiles/user2/follow"],
  ["GET", "/articles/feed?offset=30&limit=50"],
  ["DELETE", "/profiles/user2/follow"],
  ["POST", "/articles/article-1/favorite"],
  ["GET", "/articles?favorited=user1&limit=100"],
  ["DELETE", "/articles/article-1/favorite"],
  ["GET", "/articles?favorited=user1&tag=tag1"],
  ["GET", "/articles?author=user3&tag=tag1"],
  ["GET", "/articles?author=nobody"],
  ["GET", "/articles?offset=6000"],
  ["PUT", "/articles/article-1", { article: { title: "not mine" } }],
  ["DELETE", "/articles/article-1"],
  ["DELETE", "/articles/article-1/comments/0"],
  ["GET", "/articles/article-1/comments"],
  ["GET", "/articles/nothing/comments"],
  ["GET", "/tags"],
];

async function send(origin: string, user: string, [method, path, input]: Request) {
  const headers = { authorization: `Token ${issueToken(tokenSecret, user)}` };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${origin}/api${path}`, { agent, method, headers }, resolve)
      .on("error", reject)
      .end(JSON.stringify(input));
  });
  return { status: response.statusCode!, body: await text(response) };
}

/** Leaves out what may differ: ids, tokens, error texts, the times of new writes, random slugs. */
function comparable({ status, body }: { status: number; body: string }): unknown {
  assert.ok(status < 500, body);
  const json: unknown = JSON.parse(body, (name, value: unknown) => {
    if (["id", "token", "errors"].includes(name)) return typeof value;
    if (name.endsWith("At") && !String(value).startsWith("2020")) return "now";
    return name === "slug" ? String(value).replace(/-\w{12}$/, "") : value;
  });
  return { status, json };
}
