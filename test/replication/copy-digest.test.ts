import assert from "node:assert/strict";
import { test } from "node:test";
import { hash53 } from "../../src/codec/hash53.ts";
import { blankSummary, type EntitySummary } from "../../src/model/entity-summary.ts";
import { Copy } from "../../src/replication/copy/copy.ts";
import type { ReplicatedEntity } from "../../src/replication/replicated-entity.ts";

/** An entity whose digest is as large as real ones are. */
class Named implements ReplicatedEntity<Named> {
  readonly digest: number;
  readonly incarnation = 0;

  constructor(name: string) {
    this.digest = hash53(name);
  }
  readonly retryBytes = 0;
  readonly mayBePacked = true;
  readonly isCheapToClone = true;
  readonly stateBytes = 0;
  readonly tableBytes = 0;
  readonly isPlain = false;
  readonly hasOneCommit = false;
  readonly byteSize = 0;
  readonly shippedBytes = 0;
  readonly withNotes = () => this;
  summary(): EntitySummary {
    return { ...blankSummary, digest: this.digest, hash: this.digest };
  }
  pack(): { bytes: Uint8Array; summary: EntitySummary } {
    return { bytes: this.encode(), summary: this.summary() };
  }
  nextCallExpiry(): number {
    return Infinity;
  }

  expireCalls(): void {
    return;
  }
  mayComeAgain(): boolean {
    return false;
  }
  stateHash(): number {
    return this.digest;
  }
  apply(): boolean {
    return true;
  }
  join(): boolean {
    return true;
  }
  refit(): undefined {
    return undefined;
  }
  includes(): boolean {
    return true;
  }
  sequenceOf(): number {
    return 1;
  }
  readonly hasEnded = false;
  mayBeReaped(): boolean {
    return false;
  }
  clone(): this {
    return this;
  }
  encodeChunked(): Uint8Array {
    return this.encode();
  }

  encode(): Uint8Array {
    return new Uint8Array(0);
  }
}

const factory = {
  create: (name: string) => new Named(name),
  decode: (name: string) => new Named(name),
};

function copyOf(names: readonly string[]): Copy<Named> {
  const copy = new Copy(factory, "g", { number: 1, process: "a#1" }, "a#1");
  for (const entity of names) {
    copy.appendCommitted({ entity, writer: 1, sequence: 1, delta: new Uint8Array(0) });
  }
  return copy;
}

test("copies that got the same entities in another order do not seem to differ", () => {
  const names = Array.from({ length: 200 }, (_, index) => `counter/k${index}`);
  const digest = copyOf(names).digest();
  assert.equal(copyOf(names.toReversed()).digest(), digest);
  assert.notEqual(copyOf(names.slice(1)).digest(), digest);
});
