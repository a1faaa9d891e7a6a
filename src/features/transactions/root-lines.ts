/**
 * Begins the transactions of one partition one after another, as H-Store does (Stonebraker et al. 2007).
 * Roots that arrive together would otherwise all take their keys first, and then wound each other.
 *
 * A root in line holds nothing. It begins when the one ahead has committed, or has outlasted its promise
 * jobs, and so waits for something else: a lock, a timer or another node.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RootLines } from "../../runtime/turns/transactor.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

/**
 * How many rounds of promise jobs the root ahead gets. Each of its asynchronous handlers needs one.
 * After every `perSlice` rounds, its work that has waited for the next slice can catch up.
 */
const rounds = { max: 8, perSlice: 4 } as const;
/**
 * A turn waits no longer once this time since its arrival is over, or a quarter of its own. On a node
 * that is busy with other work, a line advances by only one root per slice.
 */
const waitMsMax = 100;
/** With more turns in all lines, roots begin together, because only the backlog may hold a burst. */
const waitingMax = 512;

export class RootLine {
  readonly partition: PartitionId;
  /** The root that the others wait for. If there is none, the next turn is about to be placed. */
  ahead: Turn | undefined;
  readonly waiting: Turn[] = [];

  constructor(partition: PartitionId, ahead: Turn) {
    this.partition = partition;
    this.ahead = ahead;
  }
}

export class Lines implements RootLines {
  readonly #runtime: Runtime;
  readonly #lines = new TransientMap<PartitionId, RootLine>();
  /** The last turn in line of each key. Later handlers of that key must not overtake it. */
  readonly #lastOfKey = new TransientMap<EntityName, Turn>();
  #waitingCount = 0;
  /** The turn that has left its line, while it is being placed. */
  #leaving: Turn | undefined = undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Takes a turn that has to wait, or returns false. */
  hold(turn: Turn): boolean {
    return this.#lines.size > 0 && this.#linesUp(turn);
  }

  #linesUp(turn: Turn): boolean {
    if (!this.#belongsInLine(turn)) return false;
    const line = this.#lines.get(turn.request.address.partition);
    if (line === undefined) return false;
    this.#runtime.turns.holdBack(turn);
    this.#lastOfKey.set(turn.name, turn);
    this.#waitingCount += 1;
    const isFirst = line.waiting.push(turn) === 1;
    if (line.ahead !== undefined && (isFirst || this.#waitingCount > waitingMax))
      this.#awaitAhead(line, line.ahead);
    return true;
  }

  /** New roots that may write line up, and so do the later calls that would wait for their keys. */
  #belongsInLine(turn: Turn): boolean {
    const { isQuery, mayBeRoot = false } = turn.operation;
    if (isQuery && !mayBeRoot) return false;
    const isWritingRoot = mayBeRoot && !isQuery;
    if (!isWritingRoot && this.#lastOfKey.get(turn.name) === undefined) return false;
    return turn !== this.#leaving && turn.part === undefined && !turn.isNested;
  }

  /** Notes a root whose handler has begun. */
  began(root: Turn): void {
    const { partition } = root.request.address;
    if (!root.operation.isQuery && this.#lines.get(partition) === undefined)
      this.#lines.set(partition, new RootLine(partition, root));
  }

  /** Notes a root that has committed or failed. */
  ended(root: Turn): void {
    const line = this.#lines.get(root.request.address.partition);
    if (line?.ahead !== root) return;
    // After a wound, the line waits out its rounds, so that the rivals can finish.
    if (root.successor === undefined || line.waiting.length === 0) this.#advance(line);
  }

  #awaitAhead(line: RootLine, ahead: Turn): void {
    const { request, deadlineAt } = line.waiting[0]!;
    const lastAt = request.arrivedAt + Math.min(waitMsMax, (deadlineAt - request.arrivedAt) / 4);
    if (this.#waitingCount > waitingMax || this.#runtime.platform.clock.now() > lastAt)
      this.#advance(line);
    else this.#countRound(line, ahead, 1);
  }

  #countRound(line: RootLine, ahead: Turn, round: number): void {
    if (line.ahead !== ahead) return;
    if (round > rounds.max) return this.#advance(line);
    const goOn = (): void => this.#countRound(line, ahead, round + 1);
    const { turns, platform } = this.#runtime;
    const next = round % rounds.perSlice > 0 ? goOn : () => turns.soon(ahead, goOn);
    void Promise.resolve().then(() => platform.timers.defer(next));
  }

  #advance(line: RootLine): void {
    line.ahead = undefined;
    if (line.waiting.length === 0) this.#lines.delete(line.partition);
    else this.#runtime.turns.soon(line.waiting[0]!, () => this.#placeNext(line));
  }

  #placeNext(line: RootLine): void {
    const turn = (this.#leaving = line.waiting.shift()!);
    this.#waitingCount -= 1;
    if (this.#lastOfKey.get(turn.name) === turn) this.#lastOfKey.delete(turn.name);
    try {
      if (turn.phase === "waiting") this.#runtime.turns.placeHeld(turn);
    } finally {
      this.#leaving = undefined;
      // A root in its key's queue counts too. Otherwise the whole line would move into such queues.
      const isUnderWay = turn.phase === "running" || (turn.isQueued && line.waiting.length > 0);
      if (isUnderWay && (turn.operation.isTransaction === true || turn.part !== undefined)) {
        line.ahead = turn;
        if (line.waiting.length > 0) this.#awaitAhead(line, turn);
      } else this.#advance(line);
    }
  }
}
