import type { ProcessId } from "../model/ids.ts";
import { noEffects } from "../model/effect-list.ts";
import type { PartitionMessage } from "../wire/replication-messages.ts";
import type { ReplicationEffect } from "./effect.ts";

/**
 * Collects the effects of one event. A commit has only one or two effects, so these are kept in
 * fields. An array would waste memory, because V8 reserves room for 17 elements on the first push.
 */
export class EffectBuffer {
  #first: ReplicationEffect | undefined;
  #second: ReplicationEffect | undefined;
  #others: ReplicationEffect[] | undefined;

  /** The number of effects collected since the last `take`. */
  get count(): number {
    if (this.#first === undefined) return 0;
    return this.#second === undefined ? 1 : 2 + (this.#others?.length ?? 0);
  }

  send(to: ProcessId, message: PartitionMessage): void {
    this.emit({ type: "send", to, message });
  }

  emit(effect: ReplicationEffect): void {
    if (this.#first === undefined) this.#first = effect;
    else if (this.#second === undefined) this.#second = effect;
    else if (this.#others === undefined) this.#others = [effect];
    else this.#others.push(effect);
  }

  take(): readonly ReplicationEffect[] {
    const first = this.#first;
    if (first === undefined) return noEffects;
    const second = this.#second;
    const others = this.#others;
    this.#first = undefined;
    this.#second = undefined;
    this.#others = undefined;
    if (second === undefined) return [first];
    return others === undefined ? [first, second] : [first, second, ...others];
  }
}
