/** What the comparison asks of Better Auth and its main plug-ins. */
import type { BetterAuthOptions, BetterAuthPlugin, Where } from "better-auth";
import * as plugins from "better-auth/plugins";
import { openSite, password, type Answer, type Migrate, type Visit } from "./site.ts";

/** The steps whose answers are known to differ, and why. The manual lists them too. */
export const differences: Readonly<Record<string, string>> = {
  "age is 1.5": "a number field holds any number, and PostgreSQL's an integer of 32 bits",
  "age is 3000000000": "the same",
  'name is "a\\u0000b"': "PostgreSQL cannot store the character 0",
  "add to null": "an increment starts from 0 in a field without a value",
  "leave out a field that says nothing": "only required: true refuses null",
  "read a bigint": "it is a number, and PostgreSQL's driver returns a text",
  "read a date that was added later": "it is null, not the time of the migration",
  "read a default that has changed": "a row that was not updated since reads the newest",
  "a picture of 1.5 MB": "a row holds 1 MiB",
};

const optional = { required: false } as const;
const additionalFields = {
  age: { type: "number", ...optional },
  news: { type: "boolean", ...optional },
  born: { type: "date", ...optional },
  tags: { type: "string[]", ...optional },
  settings: { type: "json", ...optional },
} as const;
const notes = {
  id: "notes",
  schema: {
    note: {
      fields: {
        text: { type: "string" },
        views: { type: "number", bigint: true, ...optional },
        stars: { type: "number", ...optional },
        sessionId: {
          type: "string",
          references: { model: "session", field: "id", onDelete: "set null" },
          ...optional,
        },
      },
    },
  },
} satisfies BetterAuthPlugin;

type Site = Awaited<ReturnType<typeof openSite>> & { readonly mail: { last: Answer } };

export async function runSteps(joins: boolean, migrate: Migrate): Promise<Map<string, unknown>> {
  const answers = new Map<string, unknown>();
  const open = (options: BetterAuthOptions) =>
    openSite(answers, migrate, { advanced: { database: { joins } }, ...options });
  // The first user is older than all plug-ins and further fields.
  await signUp((await open({})).visitor(), "old");
  const mail = { last: {} as Answer };
  const send = (sent: unknown): Promise<void> => Promise.resolve(void (mail.last = sent as Answer));
  const later = { credits: { type: "number", defaultValue: 10 } } as const;
  const options = {
    user: { additionalFields: { ...additionalFields, ...later }, deleteUser: { enabled: true } },
    emailAndPassword: { enabled: true, sendResetPassword: send },
    plugins: [
      plugins.admin(),
      plugins.anonymous({ generateRandomEmail: () => "guest@example.org" }),
      plugins.deviceAuthorization(),
      plugins.emailOTP({ sendVerificationOTP: send }),
      plugins.jwt(),
      plugins.magicLink({ sendMagicLink: send }),
      plugins.multiSession(),
      plugins.organization({ teams: { enabled: true } }),
      plugins.twoFactor({ otpOptions: { sendOTP: send } }),
      plugins.username(),
      notes,
    ],
  };
  const site = { ...(await open(options)), mail };
  for (const part of [accounts, illTyped, organizations, administration, otherWays, conditions])
    await part(site);
  const verified = { enabled: true, requireEmailVerification: true };
  const { visitor } = await open({ ...options, emailAndPassword: verified });
  for (const step of ["a free address", "a taken address"])
    await visitor()(step, "/sign-up/email", { name: "eve", email: emailOf("eve"), password });
  const seen = { type: "date", defaultValue: () => new Date() } as const;
  const { ask, adapter } = await open({ user: { additionalFields: { seen } } });
  await ask("read a date that was added later", adapter.findOne(named("old")));
  for (const defaultValue of ["free", "pro"]) {
    const next = await open({
      user: { additionalFields: { plan: { type: "string", defaultValue } } },
    });
    const step = `read a default that has ${defaultValue === "free" ? "not " : ""}changed`;
    await next.ask(step, next.adapter.findOne(named("old")));
  }
  return answers;
}

const emailOf = (name: string): string => `${name}@example.org`;
const named = (name: string) => ({
  model: "user",
  where: [{ field: "email", value: emailOf(name) }],
});

async function signUp(visit: Visit, name: string, more = {}): Promise<string> {
  const body = { name, email: emailOf(name), password, ...more };
  return (await visit(`${name} signs up`, "/sign-up/email", body)).user.id;
}

async function accounts({ visitor, mail }: Site): Promise<void> {
  const [ann, phone] = [visitor(), visitor()];
  const signIn = (step: string, given = password, name = "ann") =>
    phone(step, "/sign-in/email", { email: emailOf(name), password: given });
  await signUp(ann, "ann", { username: "Ann_1", age: 30, tags: ["tea"], settings: { a: [1] } });
  await visitor()("sign up twice", "/sign-up/email", {
    name: "a",
    email: emailOf("ann"),
    password,
  });
  await signIn("a wrong password", "not the password");
  await signIn("an unknown address", password, "nobody");
  await signIn("an old user", password, "old");
  const { token } = await signIn("sign in");
  await visitor()("sign in by name", "/sign-in/username", { username: "ann_1", password });
  for (const path of ["get-session", "list-sessions", "list-accounts", "token", "jwks"])
    await ann(path, `/${path}`);
  await phone("two users in one browser", "/multi-session/list-device-sessions");
  await ann("revoke a session", "/revoke-session", { token });
  await phone("a revoked session", "/get-session");
  await ann("ask for a reset", "/request-password-reset", { email: emailOf("ann") });
  const reset = { token: mail.last.token, newPassword: password };
  for (const step of ["reset", "reset twice"]) await ann(step, "/reset-password", reset);
  await ann("revoke the others", "/revoke-other-sessions", {});
  await ann("sign out", "/sign-out", {});
  await ann("after signing out", "/get-session");
}

async function illTyped({ visitor }: Site): Promise<void> {
  const odd = visitor();
  await signUp(odd, "odd");
  const values = [
    null,
    "",
    "tea",
    " 42 ",
    "yes",
    "[1]",
    0,
    1,
    true,
    ["a", 'b"', null],
    { toString: 1 },
  ];
  const particular = {
    name: ["a\0b", "half \ud83d", [["a"], [1]]],
    image: [],
    age: ["-7", "1x", 1.5, 3e9],
    news: ["F", "off", 2],
    born: ["2001-02-03", "2001-02-03T04:05:06.789+07:00", "2001-13-45", 981173106789],
    tags: [["2001-02-03T04:05:06.789Z"], []],
    settings: [{ at: "2001-02-03T04:05:06.789Z" }, '{"a":1}'],
  };
  for (const [field, more] of Object.entries(particular)) {
    for (const value of [...values, ...more]) {
      const step = `${field} is ${JSON.stringify(value)}`;
      await odd(step, "/update-user", { [field]: value });
      if (!(step in differences)) await odd(`${step}, read`, "/get-session");
    }
    await odd(`${field} is reset`, "/update-user", { [field]: field === "name" ? "odd" : null });
  }
  await odd("a picture of 1.5 MB", "/update-user", { image: "x ".repeat(750_000) });
  await odd("delete oneself", "/delete-user", { password });
}

async function organizations({ visitor }: Site): Promise<void> {
  const [cy, di] = [visitor(), visitor()];
  await signUp(cy, "cy", { age: 40, news: true });
  const userId = await signUp(di, "di", { age: 50, news: false, born: "2001-02-03" });
  const firm = { name: "Firm", slug: "firm", metadata: { plan: "free" } };
  const { id: organizationId } = await cy("found a firm", "/organization/create", firm);
  await di("take its slug", "/organization/create", firm);
  const { id: teamId } = await cy("add a team", "/organization/create-team", {
    name: "A",
    organizationId,
  });
  const invitation = { email: emailOf("di"), role: "member", organizationId };
  const { id: invitationId } = await cy("invite", "/organization/invite-member", invitation);
  await cy("invite twice", "/organization/invite-member", invitation);
  const { member } = await di("accept", "/organization/accept-invitation", { invitationId });
  await di("accept twice", "/organization/accept-invitation", { invitationId });
  await cy("join the team", "/organization/add-team-member", { teamId, userId });
  await cy("promote", "/organization/update-member-role", { memberId: member.id, role: "admin" });
  for (const path of [
    "list",
    "get-full-organization",
    "get-active-member",
    "list-teams",
    "list-user-teams",
    "list-invitations",
    "list-members?sortBy=createdAt&sortDirection=desc&limit=1&offset=1",
    "list-members?filterField=role&filterValue=owner&filterOperator=ne",
  ])
    await di(`organization/${path}`, `/organization/${path}`);
  await di("leave", "/organization/leave", { organizationId });
  await cy("close the firm", "/organization/delete", { organizationId });
  await cy("after closing", "/organization/list");
}

async function administration({ visitor, internalAdapter }: Site): Promise<void> {
  const [boss, bad] = [visitor(), visitor()];
  await internalAdapter.updateUser(await signUp(boss, "boss"), { role: "admin" });
  const userId = await signUp(bad, "bad");
  await boss("ban", "/admin/ban-user", { userId, banReason: "spam", banExpiresIn: 600 });
  await bad("sign in while banned", "/sign-in/email", { email: emailOf("bad"), password });
  const filter = (field: string, operator: string, value: string) =>
    `filterField=${field}&filterOperator=${operator}&filterValue=${value}`;
  for (const query of [
    "",
    "sortBy=createdAt&sortDirection=desc&limit=2&offset=1",
    "sortBy=createdAt&offset=100",
    "sortBy=name&sortDirection=desc",
    "sortBy=age&limit=3",
    "searchValue=d&searchField=name&searchOperator=contains",
    `${filter("banned", "eq", "false")}&sortBy=createdAt&limit=2&offset=2`,
    filter("banned", "ne", "false"),
    filter("role", "eq", "user"),
    filter("role", "eq", "USER"),
    filter("role", "ne", "admin"),
    filter("age", "gte", "40"),
    filter("age", "eq", "old"),
    "limit=-1",
  ])
    await boss(`list users: ${query}`, `/admin/list-users?${query}`);
  await boss("unban", "/admin/unban-user", { userId });
  await boss("remove a user", "/admin/remove-user", { userId });
  await boss("the sessions of a removed user", "/admin/list-user-sessions", { userId });
}

async function otherWays({ visitor, mail }: Site): Promise<void> {
  const [guest, link, code, two, device] = [visitor(), visitor(), visitor(), visitor(), visitor()];
  await guest("be anonymous", "/sign-in/anonymous", {});
  await signUp(guest, "known");
  await link("ask for a link", "/sign-in/magic-link", { email: emailOf("link"), name: "link" });
  const opened = `/magic-link/verify?token=${mail.last.token}`;
  for (const step of ["open the link", "open it again"]) await link(step, opened);
  const email = emailOf("code");
  await code("ask for a code", "/email-otp/send-verification-otp", { email, type: "sign-in" });
  await code("a wrong code", "/sign-in/email-otp", { email, otp: "x" });
  await code("the right code", "/sign-in/email-otp", { email, otp: mail.last.otp });
  await signUp(two, "two");
  await two("add a factor", "/two-factor/enable", { password });
  await two("send its code", "/two-factor/send-otp", {});
  await two("confirm it", "/two-factor/verify-otp", { code: mail.last.otp });
  await visitor()("one factor is too few", "/sign-in/email", { email: emailOf("two"), password });
  const { user_code: userCode } = await device("a device asks", "/device/code", {
    client_id: "tv",
  });
  await two("look at the device", `/device?user_code=${userCode}`);
  await two("approve the device", "/device/approve", { userCode });
}

async function conditions({ adapter, internalAdapter, ask }: Site): Promise<void> {
  const model = "user";
  const compared = (field: string, values: unknown[], operators: string[]) =>
    operators.flatMap((operator) => values.map((value) => ({ field, operator, value }) as Where));
  for (const one of [
    ...compared("age", [null, 40, "40", "x"], ["eq", "ne", "lt", "gte"]),
    ...compared(
      "age",
      [
        [30, 40],
        [30, null],
      ],
      ["in", "not_in"],
    ),
    ...compared("credits", [null, 10, 9], ["eq", "ne", "gt"]),
    ...compared("credits", [[10], [9]], ["in", "not_in"]),
    ...compared("news", [null, true, false], ["eq", "ne"]),
    ...compared("role", [null, "user", { $ne: null }], ["eq", "ne"]),
    ...compared(
      "born",
      [new Date("2001-02-03"), "2001-02-03T01:00+01:00", "x"],
      ["eq", "lte", "gt"],
    ),
    ...compared("createdAt", [new Date(0), new Date(-1e12), new Date(3e14)], ["lt", "gt"]),
    ...compared("name", ["n", "N"], ["contains", "starts_with", "ends_with"]),
    ...compared("name", ["C", "boss", "_"], ["lt", "gte"]),
    ...compared("name", ["ANN"], ["eq", "ne"]).map((own) => ({
      ...own,
      mode: "insensitive" as const,
    })),
  ]) {
    const [step, where] = [JSON.stringify(one), [one]];
    await ask(`count ${step}`, adapter.count({ model, where }));
    const sortBy = { field: "createdAt", direction: "desc" } as const;
    const page = adapter.findMany({
      model,
      where,
      sortBy,
      offset: 1,
      limit: 3,
      select: ["name", "createdAt"],
    });
    await ask(`page ${step}`, page, true);
  }
  const wildcard: Where = { field: "name", operator: "contains", value: "a_n" };
  await ask("a pattern with a wildcard", adapter.count({ model, where: [wildcard] }));
  await ask(
    "spend a credit",
    adapter.incrementOne({ ...named("old"), increment: { credits: -1 } }),
  );
  const aged: Where[] = [{ field: "age", operator: "ne", value: null }];
  await adapter.update({ model, where: aged, update: { credits: 1 } });
  await ask(
    "an update of several",
    adapter.count({ model, where: [{ field: "credits", value: 1 }] }),
  );
  await ask("leave out a required field", adapter.create({ model, data: { email: emailOf("x") } }));
  await ask(
    "a join to many",
    adapter.findOne({ ...named("cy"), join: { account: true, session: true } }),
  );
  const { id: userId } = (await adapter.findOne<Answer>(named("cy")))!;
  const { id: sessionId, token } = await internalAdapter.createSession(userId);
  const add = (data: object) => adapter.create({ model: "note", data });
  const first = { model: "note", where: [{ field: "text", value: "first" }] };
  await ask("refer to a session", add({ text: "first", sessionId }));
  await ask("refer to no session", add({ text: "second", sessionId: "none" }));
  await internalAdapter.deleteSession(token);
  await ask("outlive a session", adapter.findOne(first));
  await ask("add to null", adapter.incrementOne({ ...first, increment: { stars: 1 } }));
  await ask("read a bigint", add({ text: "third", views: 1 }));
  await ask("leave out a field that says nothing", add({}));
}
