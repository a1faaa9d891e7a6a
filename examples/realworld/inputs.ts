/** What requests may contain. Unknown fields are dropped. */
import { z } from "zod";

const text = (lengthMax: number) => z.string().min(1, "can't be blank").max(lengthMax);
const name = text(64);
const email = text(254).toLowerCase().pipe(z.email("is invalid"));
const password = text(1_024).min(8);
const [title, description, body] = [text(200), text(1_000), text(200_000)];
const cleared = z.literal(["", null]).transform(() => "");

export const registration = z.object({ user: z.object({ username: name, email, password }) });
export const login = z.object({ user: z.object({ email, password: text(1_024) }) });
export const settings = z.object({
  user: z.object({
    username: name.exactOptional(),
    email: email.exactOptional(),
    password: password.exactOptional(),
    bio: z.string().max(1_000).or(cleared).exactOptional(),
    image: z.httpUrl().max(1_000).or(cleared).exactOptional(),
  }),
});

const tagList = z
  .array(name)
  .max(20)
  .transform((tags) => [...new Set(tags)].sort());
export const article = z.object({
  article: z.object({ title, description, body, tagList: tagList.default([]) }),
});
export const edit = z.object({
  article: z.object({
    title: title.exactOptional(),
    description: description.exactOptional(),
    body: body.exactOptional(),
    tagList: tagList.exactOptional(),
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
