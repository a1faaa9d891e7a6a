/** Events: `ctx.emit`, `ctx.follow`, `follows` and their readers. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { eventMembers } from "./context.ts";
import { FeedDriver } from "./feed-driver.ts";
import { eventOperations, unwrapEvent } from "./operations.ts";
import { pump, type EventServices } from "./pump.ts";

/** Calls that the events of an entity may have in its outbox, for one function that follows it. */
const eventWindowDefault = 128;

export const eventsFeature = (runtime: Runtime) => {
  const eventWindow = runtime.buggify.eventWindow ?? eventWindowDefault;
  const services: EventServices = { ...runtime, eventWindow, keepRules: [], missedBy: new Map() };
  const driver = new FeedDriver(runtime, services);
  return {
    driver,
    keepRules: services.keepRules,
    missedBy: services.missedBy,
    context: eventMembers(services),
    operations: eventOperations(services),
    beforeHandler: (turn) => {
      if (turn.request.metadata.outbox) unwrapEvent(turn, services);
    },
    beforeCommit: (turn) => {
      if (turn.draft!.usesFeed) pump(turn, services);
    },
    onCommit: (_, { name, feedIfAny }, cause) => {
      if (feedIfAny !== undefined && cause !== "fork") driver.changed(name);
    },
  } satisfies Hooks & { driver: FeedDriver } & Pick<EventServices, "keepRules" | "missedBy">;
};
