/** Partitions that have lost all their owners: `forget` begins them anew, and older copies are set aside. */
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { answering } from "../../runtime/operations.ts";
import { claimsHeldIn, heldClaimsRequest } from "./lost-claims.ts";
import { feedsOf, feedsRequest, followsIn, followsRequest } from "./lost-followers.ts";
import { heldFor, heldRequest } from "./lost-relays.ts";
import { arrivalsOf, arrivalsRequest } from "./lost-sends.ts";
import { PartitionRecovery } from "./partition-recovery.ts";
import { SetAside } from "./set-aside.ts";
import { answerSurvey, surveyRequest, unheardNodes } from "./survey.ts";

export const lostPartitionsFeature = (runtime: Runtime, { bucket }: FeatureOptions) => {
  const archive = bucket?.own?.archive;
  const aside = new SetAside(runtime);
  const partitionRecovery = new PartitionRecovery(runtime, archive);
  const now = (): number => runtime.store.timeAt(runtime.platform.clock.now());
  const times = { startedAt: 0, unlinkedAt: 0 };
  return {
    partitionRecovery,
    operations: {
      ...answering(surveyRequest, ({ input }) =>
        answerSurvey(runtime, input, {
          ...times,
          isFounding: partitionRecovery.isFounding,
          hasBucket: !!archive,
        }),
      ),
      ...answering(heldClaimsRequest, ({ input }) => claimsHeldIn(runtime, input)),
      ...answering(followsRequest, ({ input }) => followsIn(runtime, input)),
      ...answering(feedsRequest, ({ input }) => feedsOf(runtime, input)),
      ...answering(heldRequest, ({ input }) => heldFor(runtime, input)),
      ...answering(arrivalsRequest, ({ input }) => arrivalsOf(runtime, input)),
    },
    onPartition: (partition) => aside.look(partition),
    onNode: ({ type }) => {
      if (type === "unlinked") times.unlinkedAt = now();
      if (type === "started") times.startedAt = now();
      if (type === "started") void aside.list();
      if (type === "leaving" || type === "stopped") partitionRecovery.stop();
    },
    pendingWork: () => (aside.isWriting ? "sets a partition aside" : undefined),
    status: () => {
      const unheard = unheardNodes(runtime);
      const { status } = aside;
      return { ...(unheard.length > 0 && { unheard }), ...(status && { setAside: status }) };
    },
  } satisfies Hooks & { partitionRecovery: PartitionRecovery };
};
