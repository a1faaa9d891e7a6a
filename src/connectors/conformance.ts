/**
 * Conformance tests for an adapter, run against its real broker. They throw on failure, so they
 * work with any test runner.
 */
import assert from "node:assert/strict";
import type { Batch, Loss, OutgoingMessage, SinkAdapter, SourceAdapter } from "./adapter.ts";

/**
 * The fixture of `sourceChecks`: an adapter for an empty log, and functions that change the log.
 */
export interface SourceFixture<M> {
  readonly adapter: SourceAdapter<M>;
  /** The partition that the checks read. @default "0" */
  readonly partition?: string;
  append(texts: readonly string[]): Promise<unknown>;
  /** Returns the text that was passed to `append` for this message. */
  textOf(message: M): string;
  /** Removes all but the newest `keptCount` messages. */
  trim(keptCount: number): Promise<unknown>;
  /** Deletes the log, and makes an empty one of the same name. */
  recreate(): Promise<unknown>;
}

/** The fixture of `sinkChecks`: an adapter for an empty destination. */
export interface SinkFixture {
  readonly adapter: SinkAdapter;
  /** Returns the messages that have reached the destination, in order. */
  received(): Promise<readonly { readonly id: string; readonly json: string }[]>;
  /** Makes the destination unreachable from now on. */
  cutOff(): Promise<unknown>;
}

/** Test functions, keyed by a description of what each checks. */
export type Checks = Readonly<Record<string, () => Promise<void>>>;

const { signal } = new AbortController();
const texts = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => `message ${from + at} ✓`);

/**
 * Returns the conformance tests of a source adapter. Each rejects if the adapter fails it.
 * @param open is called once for each check
 */
export function sourceChecks<M>(open: () => Promise<SourceFixture<M>>): Checks {
  const check = (run: (log: Log<M>) => Promise<void>) => async () => run(logOf(await open()));
  return {
    "reads all messages in order, within the limit": check(async (log) => {
      await log.append(texts(0, 25));
      const { entries, lag } = await log.next(undefined, 10);
      assert.ok(entries.length <= 10);
      assert.equal(lag, 25 - entries.length);
      assert.deepEqual((await log.rest(undefined)).texts, texts(0, 25));
    }),
    "goes on behind any position, as often as it is asked": check(async (log) => {
      await log.append(texts(0, 6));
      const { entries } = await log.rest(undefined);
      for (const at of [4, 1, 1, 5]) {
        assert.deepEqual((await log.rest(entries[at]!.position)).texts, texts(at + 1, 6));
      }
    }),
    "finds what is added to an empty log, also while it waits": check(async (log) => {
      const { position } = await log.rest(undefined);
      const [{ entries }] = await Promise.all([log.next(position, 10), log.append(texts(0, 1))]);
      assert.deepEqual(entries.map(log.textOf), texts(0, 1));
    }),
    "locates the newest message, and one by its id": check(async (log) => {
      await log.append(texts(0, 5));
      const { entries } = await log.rest(undefined);
      const [newest, second] = [await log.locate("newest"), await log.locate(entries[1]!.id)];
      await log.append(texts(5, 7));
      assert.deepEqual((await log.rest(newest)).texts, texts(5, 7));
      assert.deepEqual((await log.rest(second)).texts, texts(2, 7));
    }),
    "reports a loss if unread messages were trimmed, and only then": check(async (log) => {
      await log.append(texts(0, 8));
      const { entries } = await log.rest(undefined);
      await log.trim(4);
      assert.deepEqual((await log.rest(entries[3]!.position)).texts, texts(4, 8));
      assert.ok("lost" in (await log.read(entries[2]!.position, 10)));
      assert.deepEqual((await log.rest(undefined)).texts, texts(4, 8));
    }),
    "reports a loss if the log was made anew, however long it is": check(async (log) => {
      await log.append(texts(0, 3));
      const { position } = await log.rest(undefined);
      await log.recreate();
      for (const count of [1, 5]) {
        await log.append(texts(0, count));
        // The first read may fail on what the adapter had open.
        const read = () => log.read(position, 10);
        assert.ok("lost" in (await read().catch(read)));
      }
    }),
  };
}

/**
 * Returns the conformance tests of a sink adapter. Each rejects if the adapter fails it.
 * @param open is called once for each check
 */
export function sinkChecks(open: () => Promise<SinkFixture>): Checks {
  const messages = ["plain", { lines: 'a\r\n"b" ✓' }, [1, null]].map(
    (data, at): OutgoingMessage => ({
      id: `id-${at}`,
      key: "ann",
      at,
      data,
      json: JSON.stringify(data),
    }),
  );
  return {
    async "has stored a message, with its id, when it resolves"() {
      const fixture = await open();
      for (const [at, message] of messages.entries()) {
        assert.equal(await fixture.adapter.publish(message, signal), undefined);
        const sent = messages.slice(0, at + 1).map(({ id, json }) => ({ id, json }));
        assert.deepEqual(await fixture.received(), sent);
      }
    },
    async "throws while the destination is away, and rejects nothing"() {
      const fixture = await open();
      await fixture.adapter.publish(messages[0]!, signal);
      await fixture.cutOff();
      for (const message of messages)
        await assert.rejects(fixture.adapter.publish(message, signal));
    },
  };
}

type Log<M> = ReturnType<typeof logOf<M>>;

function logOf<M>(fixture: SourceFixture<M>) {
  const { adapter, partition = "0" } = fixture;
  const textOf = ({ message }: { readonly message: M }): string => fixture.textOf(message);
  const read = (after: string | undefined, limit: number, waitMs = 0): Promise<Batch<M> | Loss> =>
    adapter.read({ partition, after, limit, waitMs, signal });
  const batch = async (...request: Parameters<typeof read>): Promise<Batch<M>> => {
    const answer = await read(...request);
    return "lost" in answer ? assert.fail(`a loss was reported: ${answer.lost}`) : answer;
  };
  return {
    read,
    textOf,
    append: (all: readonly string[]) => fixture.append(all),
    trim: (keptCount: number) => fixture.trim(keptCount),
    recreate: () => fixture.recreate(),
    locate: (id: string) => adapter.locate(id, { partition, signal }),
    /** Reads until a batch contains messages, and returns that batch. Fails after 30 tries. */
    async next(after: string | undefined, limit: number): Promise<Batch<M>> {
      for (let tries = 0, position = after; tries < 30; tries++) {
        const found = await batch(position, limit, 1_000);
        if (found.entries.length > 0) return found;
        position = found.position;
      }
      return assert.fail("no message came");
    },
    /** Reads all messages from `after` to the end of the log. */
    async rest(after: string | undefined) {
      const entries: Batch<M>["entries"][number][] = [];
      for (let position = after; ;) {
        const found = await batch(position, 4);
        entries.push(...found.entries);
        position = found.position;
        if (found.entries.length + found.lag === 0) {
          return { entries, position, texts: entries.map(textOf) };
        }
      }
    },
  };
}
