/** Lets a world come to rest, and checks the promises of transactions. */
import type { Switches } from "../exploration/model.ts";
import { apply, possible } from "./events.ts";
import { newest, type Attempt, type Call, type World } from "./world.ts";

const faultless = ["go", "deliver", "forget", "ask", "hear"];

export function judge(world: World, broken: Switches): string | null {
  const events = possible(world).filter(([type, , age]) => faultless.includes(type) && age === 0);
  for (let round = 0; round < 200; round++)
    if (events.filter((event) => apply(world, event, broken)).length === 0) break;
  const states = world.keys.map(newest);
  const isOpen = states.some(({ intent, decisions }) => intent !== null || decisions.length > 0);
  if (isOpen || world.calls.some(({ isAnswered }) => !isAnswered))
    return "X3 every transaction ends, and no key stays locked";
  const lists = states.map(({ writes }) => writes);
  return halfDone(world, lists) ?? unordered(world, lists) ?? missed(world, lists) ?? world.problem;
}

type Lists = readonly (readonly string[])[];

function halfDone({ programs, runs }: World, lists: Lists): string | undefined {
  const wrong = programs.findIndex(({ written }, at) => {
    const effects = written.map((key) => lists[key]!.filter((name) => name.startsWith(`T${at}`)));
    if (runs[at]!.mayBeLost && effects.flat().length === 0) return false;
    return effects.some((names) => names.length !== 1 || names[0] !== effects[0]![0]);
  });
  return wrong < 0 ? undefined : `X1 T${wrong} takes effect once on each key: ${lists.join(" | ")}`;
}

function missed({ searches, keys }: World, lists: Lists): string | undefined {
  for (const { key, term, follows, found } of searches) {
    if (keys[key]!.lostTerms.includes(term)) continue;
    const writes = follows.map((attempt) => `T${attempt}`);
    const lacking = writes.find((write) => lists[key]!.includes(write) && !found.includes(write));
    if (lacking !== undefined)
      return `X5 a search finds the transactions that it follows, but not ${lacking} on key ${key}`;
  }
  return undefined;
}

function unordered(world: World, lists: Lists): string | undefined {
  const writeOf = ({ name }: Call) => lists.flat().find((write) => write.split(".")[0] === name);
  const readsOf = (call: Call) => world.reads[writeOf(call)?.slice(1) as Attempt] ?? call.reads;
  const survives = (call: Call) =>
    Object.entries(readsOf(call)).every(
      ([key, read]) =>
        !world.keys[Number(key)]!.lostTerms.includes(call.terms?.[Number(key)] ?? -1) &&
        read.every((write, at) => lists[Number(key)]![at] === write),
    );
  // A power cut may take back a plain write or a whole term, and with it the calls that only read it.
  const left = world.calls.filter(
    (call) => writeOf(call) !== undefined || (!call.name.startsWith("W") && survives(call)),
  );
  const done = lists.map((): string[] => []);
  const keysOf = (call: Call) =>
    [...lists.keys()].filter((k) => lists[k]!.includes(writeOf(call)!));
  const sees = (call: Call, key: number) => readsOf(call)[key]?.join() === done[key]!.join();
  const mayBeNext = (call: Call): boolean =>
    !left.some(({ name }) => call.after.includes(name)) &&
    Object.keys(readsOf(call)).every((key) => sees(call, Number(key))) &&
    keysOf(call).every((key) => !left.some((other) => other !== call && sees(other, key)));
  for (let next; (next = left.find(mayBeNext)); left.splice(left.indexOf(next), 1))
    for (const key of keysOf(next)) done[key]!.push(writeOf(next)!);
  const names = left.map(({ name }) => name).join(", ");
  return names === "" ? undefined : `X2 the history is strictly serializable, but not ${names}`;
}
