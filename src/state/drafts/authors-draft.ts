/** Who has written to an entity's document. A Yjs client id belongs to the first principal that writes under it. */
import { crdt } from "../../definition/kinds.ts";
import { editorLimits } from "../../model/documents.ts";
import { authorsField } from "../crdt/field-tag.ts";
import { documentIdOf } from "../documents/refit.ts";
import type { Step } from "../documents/step.ts";
import { Place } from "./draft-node.ts";
import { ElementsDraft } from "./elements-draft.ts";
import type { Scope } from "./scope.ts";
import { openDocument } from "./shared-draft.ts";

/** An entry among the authors, whose other keys begin with a number. */
const plainEditorKey = "plain";

export class AuthorsDraft {
  readonly entries: ElementsDraft;

  constructor(scope: Scope) {
    this.entries = new ElementsDraft(new Place(scope, crdt.map(), [authorsField], undefined));
  }

  /** Applies an editor's Yjs update. If it is refused, undoes it and returns the reason. */
  receive(
    update: Uint8Array,
    principal: string,
    judge: (step: Step) => string | undefined,
  ): string | undefined {
    const { scope } = this.entries.place;
    const document = openDocument(scope);
    const author = {
      documentId: documentIdOf(scope.entity),
      owns: (client: number) => this.entries.has(`${client} ${principal}`),
      claim: (client: number) => this.entries.write(`${client} ${principal}`, true),
      nodes: {
        owns: (client: number) => this.entries.has(String(client)),
        claim: (client: number) => this.entries.write(String(client), true),
      },
    };
    const refusal = document.receive(update, author, judge);
    if (this.entries.size > editorLimits.idsMax) document.compacts = "always";
    return refusal;
  }

  /** When a `y-websocket` client last visited the current document, in cluster milliseconds; 0 for never. */
  get plainEditorAt(): number {
    return Number(this.entries.get(plainEditorKey) ?? 0);
  }

  notePlainEditor(at: number): void {
    this.entries.write(plainEditorKey, at);
  }
}
