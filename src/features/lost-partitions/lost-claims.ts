/**
 * Points each claim key at the holder of its value again, where one of the two was lost. Otherwise
 * another key could claim a value that is held (`unique/README.md`).
 */
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import type { Entity } from "../../state/entity.ts";
import { claimKeyShape, point, pointerOf } from "../unique/claim-key.ts";
import { claimKeyOf, claimsAtStake, hasClaims } from "../unique/claims.ts";
import { request } from "../unique/requests.ts";
import { askSurvivor, inGroups } from "./ask-survivor.ts";
import type { Staged } from "./staged.ts";

/** Asks a partition's primary for the claims of its keys whose claim keys are lost. */
export const heldClaimsRequest: RequestName<Question, readonly Held[]> = "(lost-claims)";

interface Question {
  readonly partition: PartitionId;
  readonly lost: readonly PartitionId[];
}

type Held = readonly [id: string, holder: EntityName, name: string];

export async function claimsHeldIn(runtime: Runtime, question: Question): Promise<Held[]> {
  const { partitions } = runtime;
  const lost = new Set(question.lost);
  const found = new Map<string, Held>();
  const add = (entity: Entity | undefined): void => {
    for (const held of entity === undefined ? [] : claimsOf(runtime, entity))
      if (lost.has(partitions.partitionOf(claimKeyOf(held[0])))) found.set(held.join("\n"), held);
  };
  for (const entity of runtime.hooks.transactor?.outcomesIn(question.partition) ?? []) add(entity);
  for await (const name of walkNames(runtime, ledReplica(runtime, question.partition)))
    add(ledReplica(runtime, question.partition).glance(name));
  return [...found.values()];
}

function claimsOf({ expiryNow }: Runtime, entity: Entity): Held[] {
  const mayHold = hasClaims(entity) || entity.ledgerIfAny !== undefined;
  if (!mayHold || entity.hasExpired(expiryNow())) return [];
  return Object.entries(claimsAtStake(entity)).map(([id, [name]]) => [id, entity.name, name]);
}

export class LostClaims {
  readonly #runtime: Runtime;
  /** The lost partitions that have not begun anew yet. */
  readonly #waiting: Set<PartitionId>;
  /** The holders of the values whose claim keys are in those partitions, by the id of the claim. */
  readonly #holders = new Map<string, EntityName>();
  #duplicates: string[] = [];

  private constructor(runtime: Runtime, lost: readonly PartitionId[]) {
    this.#runtime = runtime;
    this.#waiting = new Set(lost);
  }

  /** Collects the claims of the surviving keys. None can be added while its claim key is lost. */
  static async find(runtime: Runtime, lost: readonly PartitionId[]): Promise<LostClaims> {
    const { routes } = runtime;
    const claims = new LostClaims(runtime, lost);
    const others = [...Array(routes.partitionCount).keys()].filter((one) => !lost.includes(one));
    await inGroups(others, async (partition) => {
      const found = await askSurvivor(runtime, partition, heldClaimsRequest, { partition, lost });
      for (const held of found) claims.#note(held);
    });
    return claims;
  }

  /** Mends the claims that concern the staged partitions. Describes the values that two keys now hold. */
  async mend(staged: Staged): Promise<readonly string[]> {
    const runtime = this.#runtime;
    const elsewhere: Held[] = [];
    for await (const entity of staged.entities()) {
      for (const held of claimsOf(runtime, entity)) {
        if (this.#isWaiting(claimKeyOf(held[0]))) this.#note(held);
        else elsewhere.push(held);
      }
    }
    await inGroups(elsewhere, (held) => this.#bid(held));
    for (const [id, holder] of this.#holders) {
      if (!staged.has(claimKeyOf(id))) continue;
      if (runtime.walkPacer.mustWait()) await runtime.walkPacer.wait("");
      staged.change(claimKeyOf(id), claimKeyShape, (draft) => {
        if (pointerOf(draft)?.candidate !== holder) point(draft, holder, runtime);
      });
      this.#holders.delete(id);
    }
    staged.replicas.forEach((_, partition) => this.#waiting.delete(partition));
    return this.#duplicates.splice(0);
  }

  #isWaiting(name: EntityName): boolean {
    return this.#waiting.has(this.#runtime.partitions.partitionOf(name));
  }

  /** The first holder keeps the claim key. That is the surviving one, whose state is newer. */
  #note(held: Held): void {
    const [id, holder] = held;
    const first = this.#holders.get(id) ?? holder;
    if (first === holder) this.#holders.set(id, holder);
    else this.#noteDuplicate(held, first);
  }

  #noteDuplicate([, holder, name]: Held, rival: EntityName): void {
    this.#duplicates.push(`${holder} has the same ${name} as ${rival}`);
  }

  async #bid(held: Held): Promise<void> {
    const [id, candidate] = held;
    const runtime = this.#runtime;
    const deadlineAt = runtime.platform.clock.now() + limits.deadlineMsDefault;
    const asking = { runtime, deadlineAt };
    const bid = (replaces: string | null) =>
      request(asking, claimKeyOf(id), "(claim-bid)", { candidate, replaces });
    try {
      for (let rival = await bid(null); rival !== null; rival = await bid(rival.ticket)) {
        // A rival that was lost too has taken the value after the instant, and so has lost it again.
        if (this.#isWaiting(rival.candidate)) continue;
        if ((await request(asking, rival.candidate, "(claim-contest)", id)) === "free") continue;
        this.#noteDuplicate(held, rival.candidate);
        return;
      }
    } catch (cause) {
      const advice = "if too few nodes are left for a majority of the copies, start replacements";
      throw new LatticeError("unavailable", `${(cause as Error).message}; ${advice}`, { cause });
    }
  }
}
