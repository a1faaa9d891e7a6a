/**
 * Node-side support for source and sink connectors, which are otherwise ordinary functions
 * (`src/connectors`).
 */
import { portMember, type ConnectorPort } from "../../definition/connector.ts";
import { checkKey } from "../../model/names.ts";
import { sendRequestOf } from "../../runtime/context/send-request.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FeatureMetric, Hooks } from "../../runtime/hooks.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { sendsMax } from "../../state/envelope/outbox.ts";
import { parkedBytesMax } from "../../state/envelope/parked-sends.ts";
import { onPrefix } from "../events/messages.ts";
import { ConnectorBoard, type ConnectorFigures } from "./connector-board.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    connectors(): readonly ConnectorFigures[];
  }
}

const metrics = [
  ["connector_lag", "messages that wait to be read or published", "lag"],
  ["connector_failing", "keys that cannot read or publish", "failingCount"],
  ["connector_messages_total", "messages that were read or published", "passed"],
  ["connector_rejected_total", "messages that could not be routed or published", "rejected"],
] as const;

export const connectorsFeature = (runtime: Runtime) => {
  const board = new ConnectorBoard(runtime.registry);
  return {
    context: { [portMember]: (turn) => portFor(turn, runtime, board) },
    onPartition: (partition, leads) => {
      if (!leads) board.partitionEnded(partition);
    },
    reports: { connectors: () => board.figures },
    metrics: () => metricsOf(board.figures),
  } satisfies Hooks;
};

function metricsOf(connectors: readonly ConnectorFigures[]): readonly FeatureMetric[] {
  return metrics.map(([name, help, figure]) => ({
    name,
    help,
    value: new Map(connectors.map((connector) => [connector.name, connector[figure]])),
  }));
}

function portFor(turn: Turn, runtime: Runtime, board: ConnectorBoard): ConnectorPort {
  const { registry, values, partitions } = runtime;
  const { address, input } = turn.request;
  const draft = turn.draft!;
  const { count } = draft.outbox;
  return {
    outbox: { count, room: sendsMax - count },
    // The other half is for the calls that are under way, and may yet fail.
    isFullOfFailures: draft.outbox.parked.bytes >= parkedBytesMax / 2,
    inputBytes: input.length,
    send(target, key, handler, given) {
      checkKey(key);
      const call = { functionName: registry.nameOf(target), key, operation: onPrefix + handler };
      const request = sendRequestOf(turn, values, call, given);
      if (!draft.envelope.canSend(request)) return false;
      draft.envelope.send(request);
      return true;
    },
    keepFailed(handler, given, message) {
      const { functionName, key } = address;
      const call = { functionName, key, operation: onPrefix + handler };
      const request = sendRequestOf(turn, values, call, given);
      if (!draft.envelope.canSend(request)) return false;
      draft.envelope.parkUnsent(request, { code: "handler_error", message });
      return true;
    },
    isOutdated() {
      const { name, definition } = turn.operation.function;
      return !registry.names.includes(name) || registry.find(name).definition !== definition;
    },
    overloaded(why) {
      throw turn.passOn(turnError(turn, "overloaded", why));
    },
    report(news) {
      turn.addAfterCommit(() => board.note(address, news, partitions.isPrimary(address.partition)));
    },
  };
}
