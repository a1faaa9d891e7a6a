/** The made-up site that both stores begin with, and the requests that are made of it. */
import { seededRandom } from "../../../src/platform/seeded-random.ts";

const userCount = 2_000;
const articleCount = 20_000;
const tagCount = 200;
/** There are so many follows, favorites and comments each. */
const relationCount = 40_000;
const wordCount = 3_000;

export const tokenSecret = "the bench has only made-up users";

/** An id is as long as those of the example, and PostgreSQL reads it as an integer. */
export const userId = (n: number) => String(n).padStart(16, "0");

/**
 * Draws the same values for the same label. Some tags, articles and words are more popular.
 * @param share how much of the users and articles the site has
 */
export function drawing(label: string, share = 1) {
  const random = seededRandom(1, label);
  const upTo = (count: number, skew = 1) => 1 + Math.floor(count * random() ** skew);
  const words = times(wordCount, () => upTo(36 ** (1 + upTo(5))).toString(36));
  const tag = () => `tag${upTo(tagCount, 2)}`;
  const text = (length: number) => {
    let text = "";
    while (text.length < length) text += `${words[upTo(wordCount, 3) - 1]!} `;
    return text.trim();
  };
  return {
    tag,
    userId: () => userId(upTo(userCount * share)),
    username: () => `user${upTo(userCount * share)}`,
    slug: () => `article-${upTo(articleCount * share, 1.5)}`,
    comment: () => ({ body: text(150) }),
    article: () => ({
      title: text(40),
      description: text(100),
      body: text(2_048),
      tagList: [...new Set(times(3, tag))].sort(),
    }),
  };
}

export function makeSite(share = 1) {
  const draw = drawing("site", share);
  const stamp = (minute: number) => {
    const at = new Date(Date.UTC(2020, 0, 1, 0, minute)).toISOString();
    return { author: draw.userId(), createdAt: at, updatedAt: at };
  };
  return {
    users: times(userCount * share, (n) => ({
      id: userId(n),
      username: `user${n}`,
      email: `user${n}@example.org`,
      passwordHash: "0".repeat(97),
      bio: "",
      image: "",
    })),
    articles: times(articleCount * share, (n) => ({
      slug: `article-${n}`,
      ...stamp(n),
      ...draw.article(),
    })),
    follows: times(relationCount * share, () => ({ fan: draw.userId(), author: draw.userId() })),
    favorites: times(relationCount * share, () => ({ fan: draw.userId(), slug: draw.slug() })),
    comments: times(relationCount * share, (n) => ({
      slug: draw.slug(),
      ...stamp(n),
      ...draw.comment(),
    })),
  };
}

export type Request = readonly [method: string, path: string, body?: object];
type Endpoint = readonly [percent: number, make: (draw: ReturnType<typeof drawing>) => Request];

/** The endpoints that are measured, each with its share of the mix. */
export const endpoints: Readonly<Record<string, Endpoint>> = {
  "all articles": [20, () => ["GET", "/articles"]],
  "by tag": [10, ({ tag }) => ["GET", `/articles?tag=${tag()}`]],
  "by author": [5, ({ username }) => ["GET", `/articles?author=${username()}`]],
  feed: [15, () => ["GET", "/articles/feed"]],
  article: [25, ({ slug }) => ["GET", `/articles/${slug()}`]],
  comments: [15, ({ slug }) => ["GET", `/articles/${slug()}/comments`]],
  favorite: [5, ({ slug }) => ["POST", `/articles/${slug()}/favorite`]],
  comment: [
    4,
    (draw) => ["POST", `/articles/${draw.slug()}/comments`, { comment: draw.comment() }],
  ],
  publish: [1, ({ article }) => ["POST", "/articles", { article: article() }]],
};

/** Calls `make` with the numbers from 1 to `count`. */
export function times<T>(count: number, make: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index + 1));
}

const writesAtOnce = 256;

/** Writes the items in order, many at a time. */
export async function each<T>(items: T[], write: (item: T) => Promise<unknown>): Promise<void> {
  const rest = items.values();
  const work = async (): Promise<void> => {
    for (const item of rest) await write(item);
  };
  await Promise.all(times(writesAtOnce, work));
}

/** The numbers of keys among which a search is compared with a plain query. */
export const orderCounts = { few: 20_000, many: 200_000 };
export const searchName = (count: number) => `ten of ${count.toLocaleString("en-US")} keys`;
