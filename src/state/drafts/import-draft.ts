/** A state from an import or a restore, which a turn puts in the place of its entity's own. */
import { isTermWriter } from "../../model/writer.ts";
import type { StateCommit } from "../commit.ts";
import { documentField, expiryField, reservedField, versionField } from "../crdt/field-tag.ts";
import type { Entity } from "../entity.ts";
import { exactStamp } from "../envelope/code-version.ts";
import type { StagedRows } from "../staged-rows.ts";
import { collectFields, type WholeState } from "../whole-state.ts";
import { hiddenWrite } from "./hidden-fields.ts";
import type { OperationList } from "../operation-list.ts";
import { removalAt } from "../crdt/removal.ts";
import type { Scope } from "./scope.ts";
import { stampingIn } from "./version-stamp.ts";

export class ImportDraft {
  readonly state: WholeState;
  readonly #scope: Scope;
  /** The rows of a load that this turn ends, and the large fields that the entity keeps beside them. */
  readonly #loaded: { readonly rows: StagedRows; readonly kept: readonly string[] } | undefined;

  /** @param rows those of the state's load */
  constructor(scope: Scope, state: WholeState, rows: StagedRows | undefined) {
    const { spared: kept = [], ...replacing } = state;
    this.#scope = scope;
    this.state = rows === undefined ? state : { ...replacing, isAlive: true };
    this.#loaded = rows && { rows, kept };
  }

  /** Whether the commit brings rows. They count as a write, although no operation shows them. */
  get endsLoad(): boolean {
    return this.#loaded !== undefined;
  }

  /** Whether the state has its own expiry, which may have passed, or may yet bring one. */
  get bringsExpiry(): boolean {
    return expiryField in this.state.fields || reservedField in this.state.fields;
  }

  collect(operations: OperationList, sequence: number): void {
    const scope = this.#scope;
    const { document = [], spared } = this.state;
    const { [versionField]: version, ...fields } = this.state.fields;
    if (spared !== undefined) this.#clearExcept(operations, spared);
    collectFields(fields, operations, sequence);
    if (version !== undefined)
      operations.push(
        stampingIn(
          scope,
          scope.entity,
          typeof version === "number" ? exactStamp(version) : version,
        ),
      );
    // Give the document a new identity, or editors would merge their old content back in.
    const hasDocument = document.length > 0 || scope.document !== undefined;
    if (hasDocument && isTermWriter(scope.writer))
      operations.push(hiddenWrite(scope, documentField, true));
    for (const update of document) operations.push({ type: "text", update });
  }

  addRowsTo(commit: StateCommit, entity: Entity): void {
    this.#loaded?.rows.addTo(commit, entity, this.#loaded.kept);
  }

  /** Adds operations that have the effect of deleting the entity, except on some of its fields. */
  #clearExcept(operations: OperationList, spared: readonly string[]): void {
    const scope = this.#scope;
    const { contents, documentsIfAny } = scope.entity;
    for (const [field, node] of contents.entries(false)) {
      const removal = spared.includes(field) ? undefined : removalAt(scope, [field], node);
      if (removal !== undefined) operations.push(removal);
    }
    if (documentsIfAny !== undefined) operations.push(hiddenWrite(scope, documentField, true));
  }
}
