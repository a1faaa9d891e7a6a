/** What requests may contain. Unknown fields are dropped. */
import { z } from "zod";

const text = (lengthMax: number) => z.string().min(1).max(lengthMax);
const name = text(64);
const email = z.email().max(254).toLowerCase();
const password = text(1_024).min(8);
const [title, description, body] = [text(200), text(1_000), text(200_000)];

export const registration = z.object({ user: z.object({ username: name, email, password }) });
export const login = z.object({ user: z.object({ email, password: text(1_024) }) });
export const settings = z.object({
  user: z.object({
    username: name.exactOptional(),
    email: email.exactOptional(),
    // Forms send an empty password to keep the old one.
    password: password.or(z.literal("")).exactOptional(),
    bio: z.string().max(1_000).exactOptional(),
    image: z.httpUrl().max(1_000).or(z.literal("")).exactOptional(),
  }),
});

const tagList = z
  .array(name)
  .max(20)
  .transform((tags) => [...new Set(tags)].sort())
  .default([]);
export const article = z.object({ article: z.object({ title, description, body, tagList }) });
export const edit = z.object({
  article: z.object({
    title: title.exactOptional(),
    description: description.exactOptional(),
    body: body.exactOptional(),
  }),
});

export const comment = z.object({ comment: z.object({ body: text(5_000) }) });
export const commentId = z.coerce.number().pipe(z.int32());

export const filter = z.object({
  tag: name.exactOptional(),
  author: name.exactOptional(),
  favorited: name.exactOptional(),
});
export const paging = z.object({
  limit: z.coerce.number().int().min(1).max(100).default(20),
  offset: z.coerce.number().int().min(0).default(0),
});
