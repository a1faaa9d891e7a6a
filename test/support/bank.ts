/** Functions that fail in every way that an operator has to find. */
import { crdt, defineFunction, internal, type TaskEnd } from "latticework";

/** Looks like markup to a page, and like an order to a terminal. */
export const hostileText = "<img src=x>\u001B[2J\nsecond line";

const account = defineFunction({
  watchState: true,
  state: { cents: crdt.counter(), isOpen: crdt.flag() },
  handlers: {
    reopen: (ctx) => ctx.state.isOpen.enable(),
    deposit(ctx, cents: number) {
      if (!ctx.state.isOpen.value) ctx.fail("failed_precondition", "closed");
      ctx.state.cents.add(cents);
    },
    transfer(ctx, { to, cents }: { to: string; cents: number }): void {
      ctx.state.cents.add(-cents);
      ctx.send(account, to).deposit(cents);
    },
    audit(ctx, how: "refuse" | "throw" | "return") {
      if (how === "refuse") ctx.fail("permission_denied", hostileText);
      if (how === "return") return Symbol("no value") as never;
      throw new TypeError("cannot reach postgres://ann:hunter2@db/audit");
    },
    plan(ctx): void {
      ctx.schedule("deposit", { every: 9_000_000, id: "interest" }, 7);
      ctx.expireIn(86_400_000);
      ctx.send(vault, "main").wait(42);
    },
  },
  queries: { cents: ({ state }) => state.cents.value },
});

/** Its state is not for clients. */
const vault = defineFunction({
  // Three missed deadlines of `wait` would make the cluster unhealthy while slow tests run.
  deadlineMs: 300_000,
  state: { pin: crdt.register("") },
  handlers: {
    lock(ctx): void {
      ctx.schedule("check", { inMs: 86_400_000, id: "check" }, "pin-4711");
    },
    check: (ctx, pin: string) => ctx.fail("invalid_argument", `${pin} is wrong`),
    /** Never answers, so what is sent to it stays pending. */
    wait: (ctx, _: number) =>
      new Promise<void>((resolve) => ctx.signal.addEventListener("abort", () => resolve())),
  },
});

/** Its tasks never finish by themselves. */
const payout = defineFunction({
  watchState: true,
  state: { ends: crdt.set<string>() },
  tasks: {
    async wire(task) {
      const connect = (): void => {
        throw new TypeError(`cannot reach postgres://ann:hunter2@db/wire ${hostileText}`);
      };
      await task.step("connect", connect, { attempts: 1_000, backoffMs: 86_400_000 });
    },
    approve: (task) => task.waitFor("approval"),
  },
  handlers: {
    begin(ctx): void {
      ctx.start("wire", null, { id: "-w&1", onEnd: "ended" });
      ctx.start("approve", null, { id: "a2", onEnd: "ended" });
    },
    ended: internal((ctx, { id, status }: TaskEnd) => ctx.state.ends.add(`${id} ${status}`)),
  },
  queries: {
    ends: ({ state }) => [...state.ends.values()],
    isStuck: (ctx) => {
      const statuses = ctx.tasks().map(({ status }) => status);
      return statuses.includes("retrying") && statuses.includes("waiting");
    },
  },
});

export const bank = { account, vault, payout };
