/** U1 to U3: judges unique values by the changes that their keys have committed. */
import type { Violations } from "./invariants.ts";

/** From `tick` on, a key holds exactly `values`. */
export interface Change {
  readonly tick: number;
  readonly values: readonly string[];
}

export interface KeyChange extends Change {
  readonly key: string;
}

/** Says that one of `keys` held one of `values` at some time between two ticks. */
export interface Sighting {
  readonly keys: readonly string[];
  readonly values: readonly string[];
  readonly from: number;
  readonly to: number;
}

interface UniqueHistory {
  readonly changes: readonly (readonly [key: string, changes: readonly Change[]])[];
  /** The answered changes that the merge of a fork has taken out of those logs. Their ends are unknown. */
  readonly overwritten?: readonly KeyChange[];
  /** What refusals and lookups have reported. */
  readonly sightings: readonly Sighting[];
  /** The values that have a claim key in the end, sorted. */
  readonly withClaimKey: readonly string[];
}

export function judgeUnique(history: UniqueHistory, violations: Violations): void {
  const tenures = history.changes.flatMap(([key, changes]) =>
    changes.flatMap(({ tick, values }, at) =>
      values.map((value) => ({ key, value, from: tick, to: changes[at + 1]?.tick ?? Infinity })),
    ),
  );
  const during = ({ from, to }: Pick<Sighting, "from" | "to">) =>
    tenures.filter((tenure) => tenure.from < to && from < tenure.to);
  for (const one of tenures) {
    const other = during(one).find(({ key, value }) => value === one.value && key !== one.key);
    violations.check("U1", other === undefined, () => JSON.stringify([one, other]));
  }
  const unlogged = (history.overwritten ?? []).flatMap(({ key, tick, values }) =>
    values.map((value) => ({ key, value, from: tick })),
  );
  for (const seen of history.sightings) {
    const isTrue = [...during(seen), ...unlogged.filter(({ from }) => from < seen.to)].some(
      ({ key, value }) => seen.keys.includes(key) && seen.values.includes(value),
    );
    violations.check("U2", isTrue, () => `no commit bears out ${JSON.stringify(seen)}`);
  }
  const held = tenures.filter(({ to }) => to === Infinity).map(({ value }) => value);
  const [wanted, found] = [held.sort().join(), history.withClaimKey.join()];
  violations.check(
    "U3",
    wanted === found,
    () => `[${wanted}] are held, [${found}] have claim keys`,
  );
}
