/**
 * Ann and Bob use a chat at random, and everything that Ann's stores show is judged. `TEST_SEED` names
 * the first seed, and `TEST_SEEDS` their number.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { pagesStore, watchStore } from "../../src/entry/stores.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";
import { scopeOf } from "../../src/stores/scope.ts";
import { isThorough } from "../support/is-thorough.ts";
import { added, all, newest, openChat, relayed, removed, roomOf, type Post } from "./chat.ts";

const busyMs = 8_000;

/** What a store has shown, oldest line first. */
interface Render {
  readonly at: number;
  readonly lines: readonly string[];
}

interface History {
  /** Bob's lines, each with the time of its answer. */
  readonly said: Map<string, number>;
  /** The lines that were moved or removed. */
  readonly displaced: Set<string>;
  /** Ann's guessed lines, each with the time of its call. */
  readonly guessed: Map<string, number>;
  /**
   * The lines whose guesses may go before their effect shows: their calls have failed, or were slow
   * and lost their connection.
   */
  readonly excused: Set<string>;
  /** The lines of Ann's direct calls of the room, in her order. */
  readonly sent: string[];
}

const firstSeed = Number(process.env["TEST_SEED"] ?? 1);
const seedCount = Number(process.env["TEST_SEEDS"] ?? (isThorough ? 300 : 8));

for (let seed = firstSeed; seed < firstSeed + seedCount; seed++)
  test(`stores neither flicker, double, overtake nor stand still, with seed ${seed}`, () =>
    play(seed));

test("a quick watch does not end the pause that a slow list needs", () => play(67));

async function play(seed: number): Promise<void> {
  const random = seededRandom(seed, "stores");
  const pick = <T>(...choices: T[]): T => choices[Math.floor(random() * choices.length)]!;
  const delayMs = pick(1, 20, 50, 100, 150);
  const chat = await openChat({
    seed,
    direct: pick(true, true, false),
    delayMs: () => delayMs * (0.7 + 0.6 * random()),
  });
  const { cluster, client, ann, bob, call } = chat;
  const { time } = cluster;
  const history: History = {
    said: new Map(),
    displaced: new Set(),
    guessed: new Map(),
    excused: new Set(),
    sent: [],
  };
  const { said, displaced, guessed, excused, sent } = history;
  const reconnects = pick(false, false, true);
  // Unless Ann is very far away, this is well below the time of a slow call or a stream.
  let showsWithinMs = 3_500 + 30 * delayMs;

  const slow = new Set<string>();
  let bobCount = 0;
  const bobSays = async (count: number): Promise<void> => {
    const lines = Array.from({ length: count }, () => `b${bobCount++}`);
    await bob.say(lines);
    for (const line of lines) said.set(line, time.now);
  };
  /** Picks one of Bob's lines to be moved or removed. */
  const victim = (): string => {
    const line = pick(...[...said.keys()].filter((one) => !displaced.has(one)), "none");
    displaced.add(line);
    return line;
  };
  const bobActs = (): Promise<void> => {
    const chance = random();
    if (chance < 0.1) return bob.remove(victim());
    if (chance < 0.2) return bob.say([victim()]);
    return bobSays(pick(1, 1, batchMax));
  };
  const annActs = (line: string): Promise<unknown> => {
    const chance = random();
    if (chance < 0.02) list.loadMore();
    if (chance < 0.05) {
      const gone = victim();
      return call((c) => roomOf(c).remove(gone), removed(gone));
    }
    if (chance < 0.15) {
      const post: Post = {
        line,
        ...pick<Omit<Post, "line">>(
          { delayMs: 7_000 },
          { delayMs: random() * 2_000 },
          { lingerMs: 7_000 },
          { fails: true, delayMs: random() * 2_000 },
        ),
      };
      const name = pick("draft", "relay");
      guessed.set(line, time.now);
      slow.add(line);
      return call((c) => c.get(name, line).post(post), added(line)).finally(() =>
        slow.delete(line),
      );
    }
    sent.push(line);
    if (chance < 0.25) return roomOf(ann).say([line]);
    if (chance < 0.3) return call((c) => roomOf(c).say([line]));
    guessed.set(line, time.now);
    return call((c) => roomOf(c).say([line]), added(line));
  };

  const batchMax = pick(1, 5, 20);
  await time.settled(bobSays(50));
  const begunAt = time.now;
  // These lines may be on pages that Ann never loads.
  const isNew = (line: string): boolean => (said.get(line) ?? 0) > begunAt;
  const sources = pick({ all, newest }, relayed);
  const watch = watchStore(client, sources.all);
  const list = pagesStore(client, sources.newest);
  const renders = { watch: [] as Render[], list: [] as Render[] };
  watch.subscribe(({ value, error }) =>
    renders.watch.push({ at: time.now, lines: value ?? (error ? [error.message] : []) }),
  );
  list.subscribe(({ value }) =>
    renders.list.push({ at: time.now, lines: value?.items.map(({ key }) => key).reverse() ?? [] }),
  );
  await cluster.advance(1_000);
  list.loadMore();

  /** Runs `act` at random times, about `meanMs` apart. */
  const repeat = (meanMs: number, act: (count: number) => unknown): void => {
    for (let count = 0, at = random() * meanMs; at < busyMs; at += 2 * random() * meanMs) {
      const number = count++;
      time.timers.after(at, () => void act(number));
    }
  };
  repeat(pick(80, 300, 1_500), bobActs);
  repeat(pick(40, 100, 400, 2_000), (count) =>
    annActs(`a${count}`).catch(() => excused.add(`a${count}`)),
  );
  if (reconnects)
    repeat(4_000, () => {
      const excuse = (): void => slow.forEach((line) => excused.add(line));
      excuse();
      // Ann goes on sending until she notices.
      time.timers.after(2 * delayMs, excuse);
      chat.disconnect();
      showsWithinMs += 2_500;
    });
  await cluster.advance(busyMs + 15_000);

  try {
    const truth = await chat.truth();
    const awaited = [...said].filter(([line]) => isNew(line) && !displaced.has(line));
    for (const [name, shown] of Object.entries(renders)) {
      judgeRenders(name, shown, history);
      // A list that splits in every round trip may miss the first pause of calls, and need the second.
      const missedPauseMs = name === "list" && batchMax === 20 ? 2_000 : 0;
      judgeDelays(name, shown, awaited, showsWithinMs + missedPauseMs);
      const last = shown.at(-1)!.lines;
      assert.deepEqual(
        last,
        name === "watch" ? truth : truth.slice(-last.length),
        `${name} ends wrong`,
      );
    }
    assert.deepEqual(
      truth.filter((line) => sent.includes(line)),
      sent,
      "a call has overtaken",
    );
    assert.deepEqual(scopeOf(client).calls.open, []);
  } finally {
    await cluster.close();
  }
}

function judgeRenders(
  name: string,
  renders: readonly Render[],
  { displaced, excused, guessed }: History,
): void {
  const gone = new Set<string>();
  let before = new Set<string>();
  for (const { at, lines } of renders) {
    const real = lines.map((line) => line.replace("?", ""));
    const now = new Set(real);
    const fail = (what: string): never => assert.fail(`${name} at ${at} ms: ${what}`);
    if (now.size < real.length)
      fail(`${real.find((line, index) => real.indexOf(line) < index)} shows twice`);
    for (const line of now) if (gone.has(line) && !excused.has(line)) fail(`${line} flickers`);
    for (const line of before) if (!now.has(line)) gone.add(line);
    for (const [line, calledAt] of guessed)
      if (calledAt < at && !now.has(line) && !excused.has(line))
        fail(`the guess ${line} is missing`);
    let next: number | undefined;
    for (const line of real.filter((one) => one.startsWith("b") && !displaced.has(one))) {
      while (displaced.has(`b${next}`)) next! += 1;
      if (next !== undefined && line !== `b${next}`)
        fail(`${line} stands in the place of b${next}`);
      next = Number(line.slice(1)) + 1;
    }
    before = now;
  }
}

function judgeDelays(
  name: string,
  renders: readonly Render[],
  said: readonly [line: string, at: number][],
  withinMs: number,
): void {
  const firstShown = new Map<string, number>();
  for (const { at, lines } of renders.toReversed())
    for (const line of lines) firstShown.set(line, at);
  for (const [line, saidAt] of said) {
    const delayMs = (firstShown.get(line) ?? Infinity) - saidAt;
    assert.ok(delayMs <= withinMs, `${name} shows ${line} after ${delayMs} ms`);
  }
}
