/** Lets searches and their queries read what this node holds of other nodes' partitions. */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeChange } from "../../../runtime/hooks.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import type { Share } from "../shares.ts";
import { CodeIds } from "./code-ids.ts";
import { CopyReads } from "./copy-reads.ts";
import type { Mirror, MirrorPart } from "./mirror.ts";
import { Mirrors } from "./mirrors.ts";
import { answerMsMax, Questions, type Marks } from "./questions.ts";
import { TriedStates } from "./tried-states.ts";

/** A request with less time than this could not go to the primary after a question has failed. */
const timeoutMsMin = 4 * answerMsMax;

export class LocalReads {
  readonly codes: CodeIds;
  readonly mirrors: Mirrors;
  /** How many searches mirrors have answered, and how many queries this node's copies. */
  readonly counts = { searches: 0, queries: 0 };
  readonly #runtime: Runtime;
  readonly #tried: TriedStates;
  readonly #questions = new Map<NodeId, Questions>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.codes = new CodeIds(runtime.registry);
    this.mirrors = new Mirrors(runtime);
    this.#tried = new TriedStates(runtime.platform.heapBytesMax);
  }

  /**
   * Brings a function's mirror up to date. Returns `undefined` at once if the search should go to
   * the primaries instead, as while the mirror is being filled.
   */
  mirror(request: NodeRequest, shares: readonly Share[]): Promise<Mirror | undefined> | undefined {
    const { functionName } = request;
    const { self } = this.#runtime;
    if (!mayBeLocal(request) || shares.every(({ node }) => node === self)) return undefined;
    if (!shares.every(({ node }) => this.#questionsTo(node))) return undefined;
    const mirror = this.mirrors.use(functionName, shares);
    if (mirror?.earn() !== true) return undefined;
    const update = (part: MirrorPart): Promise<boolean> =>
      this.#questions
        .get(part.node)!
        .ask(functionName, part)
        .then((marks) => marks !== undefined && marks === part.marks);
    const unfilled = mirror.parts.filter(({ isFilled }) => !isFilled);
    for (const part of unfilled) void update(part);
    if (unfilled.length > 0) return undefined;
    return Promise.all(mirror.parts.map(update)).then((areFresh) =>
      areFresh.every(Boolean) ? mirror : undefined,
    );
  }

  /** Returns `undefined` if the query of this request must run at the primaries. */
  copies(request: NodeRequest, query: string): CopyReads | undefined {
    const { registry, memory } = this.#runtime;
    const { functionName } = request;
    if (!mayBeLocal(request) || memory.isScarce || !registry.hasOperation(functionName, query))
      return undefined;
    const operation = registry.operation(functionName, query);
    return CopyReads.of(this.#runtime, this.#tried, operation, this.codes.of(functionName));
  }

  /** Asks a node for its marks. They are newer than this call. */
  marks(functionName: string, node: NodeId): Promise<Marks | undefined> | undefined {
    return this.#questionsTo(node)?.ask(functionName);
  }

  onNode(event: NodeChange): void {
    if (event.type === "unlinked") this.#forget(event.node);
    const isShort = event.type === "memory-short" && event.node === this.#runtime.self;
    if (event.type !== "reloaded" && !isShort) return;
    this.mirrors.clear();
    this.#tried.clear();
  }

  /** A mirror takes one answer at a time, so questions that are under way are not forgotten. */
  #forget(node: NodeId): void {
    if (this.#questions.get(node)?.isAsking === false) this.#questions.delete(node);
  }

  #questionsTo(node: NodeId): Questions | undefined {
    const { self, format } = this.#runtime;
    if (node !== self && !format.speaks(node, 13)) return undefined;
    let questions = this.#questions.get(node);
    if (questions === undefined)
      this.#questions.set(node, (questions = new Questions(this.#runtime, node, this.codes)));
    return questions.isResting ? undefined : questions;
  }
}

/** A watched read leaves its interest on the primary. */
function mayBeLocal({ timeoutMs, requester }: NodeRequest): boolean {
  return timeoutMs >= timeoutMsMin && !requester?.readTag;
}
