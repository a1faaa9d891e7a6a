/** To which user and which watch an `initial` value belongs. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/entry/client.ts";
import type { WatchSource } from "../../src/entry/stores.ts";
import type { Functions } from "./functions.ts";
import { container, stage } from "./stage.ts";

type Source = WatchSource<Functions, unknown>;
interface Props {
  readonly user?: string | null;
  readonly client?: Client<Functions>;
  readonly source?: Source;
  readonly keepPrevious?: boolean;
  /** Runs in each render, as an expression in a component does. */
  readonly initial: () => unknown;
}

const logOf =
  (key: string): Source =>
  (client) =>
    key && client.get("log", key).watch("read");

/** No time passes in the cluster, so no watch goes live. `show` returns the value that is rendered. */
async function page(t: TestContext, major: number) {
  const { kit, ClientProvider, useWatch, roots, client } = await stage(t, major);
  const root = kit.createRoot(container());
  roots.push(root);
  let shown: unknown;
  function Page({ source = logOf("a"), initial, keepPrevious }: Props) {
    shown = useWatch(source, { initial: initial(), keepPrevious }).value;
    return null;
  }
  function show(props: Props): unknown {
    const { user, client } = props;
    const tree = kit.createElement(
      ClientProvider,
      { user, client },
      kit.createElement(Page, props),
    );
    kit.flushSync(() => root.render(kit.createElement(kit.StrictMode, null, tree)));
    return shown;
  }
  return { show, client };
}

for (const major of [18, 19]) {
  test(`React ${major}: no copy of a user's initial value is shown to the next user`, async (t) => {
    const { show } = await page(t, major);
    const rows = [{ title: "rent" }, { title: "doctor", scan: Uint8Array.of(1) }];
    assert.deepEqual(show({ user: "ann", initial: () => [...rows] }), rows);
    const copies = [
      () => rows,
      () => structuredClone(rows),
      () => structuredClone(rows).reverse(),
      () => rows.slice(1),
      () => ({ user: "bob", rows }),
    ];
    for (const user of [null, "bob"])
      for (const initial of copies)
        assert.equal(show({ user, initial }), undefined, String(initial));
    const fresh = [{ title: "rent" }, { title: "gym" }];
    assert.deepEqual(show({ user: "bob", initial: () => [...fresh] }), fresh);
    assert.deepEqual(show({ user: "ann", initial: () => [...rows] }), rows);
  });

  test(`React ${major}: a promise is the initial value of one user`, async (t) => {
    const { show } = await page(t, major);
    const [anns, bobs] = [Promise.resolve(1), Promise.resolve(2)];
    assert.equal(show({ user: "ann", initial: () => anns }), anns);
    assert.equal(show({ user: "bob", initial: () => anns }), undefined);
    assert.equal(show({ user: "bob", initial: () => bobs }), bobs);
  });

  test(`React ${major}: an initial value stays with its watch before there is a client`, async (t) => {
    const { show, client } = await page(t, major);
    const of = (key: string, owed: number) => ({ source: logOf(key), initial: () => ({ owed }) });
    assert.deepEqual(show(of("trip", 480)), { owed: 480 });
    assert.equal(show(of("flat", 480)), undefined);
    assert.equal(show(of("", 480)), undefined);
    assert.deepEqual(show(of("trip", 480)), { owed: 480 });
    assert.equal(show({ ...of("flat", 480), client }), undefined);
    assert.deepEqual(show({ ...of("flat", 7), client }), { owed: 7 });
  });

  test(`React ${major}: keepPrevious keeps an initial value for another input, into the first client`, async (t) => {
    const { show, client } = await page(t, major);
    const props = { initial: () => "all", keepPrevious: true };
    show(props);
    assert.equal(show({ ...props, source: logOf("b") }), "all");
    assert.equal(show({ ...props, source: logOf("b"), client }), "all");
  });

  test(`React ${major}: a source that needs a real client keeps its initial value`, async (t) => {
    const { show, client } = await page(t, major);
    const source: Source = (given) => ("close" in given ? logOf("a")(given) : assert.fail());
    assert.equal(show({ source, initial: () => "a" }), "a");
    assert.equal(show({ source, initial: () => "a", client }), "a");
  });
}
