/** A node that saves a cart to a folder every second, for tests of the commands and the console. */
import type { TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { instantText, type PastView } from "../../src/views/bucket-views.ts";
import { httpOf, Project } from "../processes/project.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const cart = defineFunction({
    state: { count: crdt.counter(), note: crdt.register(""), gift: crdt.register(false) },
    handlers: {
      add({ state }, note) {
        state.note.set(note);
        state.count.add(1);
        return state.count.value;
      },
      remind: (ctx) => void ctx.schedule("add", { every: 3_600_000 }, "cake"),
    },
  });`;

export async function startSavedShop(t: TestContext) {
  const project = new Project(t, { "functions.mjs": functions });
  const bucket = pathToFileURL(project.at("bucket")).href;
  const node = await project.start("--bucket", bucket, "--bucket-every", "1s");
  const cart = (await project.connect([node]))("cart", "alice");
  /** Changes `cart/alice`, and returns a whole second at which the bucket has that change. */
  const add = async (note: string): Promise<number> => {
    const count = await cart["add"]!(note);
    for (;;) {
      const time = Math.floor(Date.now() / 1_000) * 1_000;
      const answer = await fetch(httpOf(node, `admin/past/cart/alice?at=${instantText(time)}`));
      const { state } = (await answer.json()) as PastView;
      if ((state as { count: number } | undefined)?.count === count) return time;
      await pause(100);
    }
  };
  return { project, bucket, node, add };
}
