/** An operator signs in to the console of a cluster that admits guests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "../processes/project.ts";
import { requires } from "../support/requires.ts";
import { openConsole } from "./open-console.ts";

const functions = `
  import { defineFunction } from "latticework";
  export const shop = defineFunction({ queries: { hello: () => "hello" } });
  const operator = { id: "(operator)", grants: [{ may: ["observe", "operate", "list", "query"] }] };
  const guest = { id: "(guest)", grants: [{ may: ["query"] }] };
  export const auth = ({ token }) => token === undefined ? guest : token === "right" ? operator : undefined;`;

test(
  "a guest can sign in, and is a guest again after a wrong token",
  requires("chromium"),
  async (t) => {
    const project = new Project(t, { "functions.mjs": functions });
    const { page, see, press, judge, faults } = await openConsole(project, await project.start());
    const signIn = async (token: string): Promise<void> => {
      await see("(guest)");
      await press("button", "Sign in");
      await page.getByLabel("Token").fill(token);
      await page.keyboard.press("Enter");
    };
    await see("(guest)");
    await judge("guest");
    await signIn("wrong");
    await page.getByRole("alert").waitFor();
    await judge("wrong-token");
    await press("button", "Cancel");
    await signIn("right");
    await see("(operator)");
    await page.getByRole("link", { name: "Doctor" }).first().waitFor();
    await press("button", "Sign out");
    await see("(guest)");
    assert.deepEqual(faults(), []);
  },
);
