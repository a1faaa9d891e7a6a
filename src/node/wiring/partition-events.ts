/** Passes the events of the partitions and the disk to the parts of a node. */
import { nodeOf, type PartitionId } from "../../model/ids.ts";
import type { ForkNews, RoleChange } from "../../replication/effect.ts";
import type { PartitionEvents } from "../../runtime/partitions/partition-events.ts";
import type { DiskEvents } from "../../runtime/disk/node-disk.ts";
import type { NodeParts } from "../node-parts.ts";

export function partitionEvents(parts: NodeParts): PartitionEvents {
  return {
    roleChanged: (partition, change) => {
      roleChanged(parts, partition, change);
    },
    committed: (partition, entities) => {
      if (!parts.partitions.isPrimary(partition)) parts.calls.waiting.changed(partition);
      parts.commits.committed(partition, entities);
    },
    committedAlone: (partition, entity) => {
      parts.commits.tell(partition, entity, "commit");
    },
    packing: (partition, name, summary, isPacked) => {
      if (isPacked) parts.commits.dormantKeys.packed(partition, name, summary);
      else parts.commits.dormantKeys.unpacked(partition, name, summary);
    },
    packedChange: (partition, entity) => {
      for (const onPacked of parts.hooks.onPacked) onPacked(partition, entity);
    },
    copyChanged: (partition, name) => {
      for (const onCopyChange of parts.hooks.onCopyChange) onCopyChange(partition, name);
    },
    isReady: (partition, to) => parts.hooks.mayHandOver.every((may) => may(partition, nodeOf(to))),
    replaced: (partition) => {
      parts.commits.reset(partition);
    },
    ownersChanged: (partition) => {
      parts.clients.tableChanged();
      const replica = parts.partitions.replica(partition);
      if (replica?.owners === undefined) return;
      parts.roleChanges.ownersChanged(partition, replica.owners, replica.role === "primary");
    },
    fork: (partition, news) => {
      reportFork(parts, partition, news);
    },
    reaped: (count) => {
      parts.counts.reaped += count;
    },
    diverged: (partition, primary) => {
      parts.events.tell({ type: "diverged", partition, primary });
    },
    stamped: (from, time) => {
      parts.clockMonitor.observe(nodeOf(from), time);
    },
    isAwaited: (partition) => parts.calls.waiting.isAwaited(partition),
    roomFor: (to) => parts.links.roomFor(nodeOf(to)),
    send: (to, message) =>
      parts.links.send(nodeOf(to), "data", { type: "replication", from: parts.self, to, message }),
    sendAboutLeases: (to, message) => void parts.links.send(nodeOf(to), "control", message),
  };
}

function reportFork(parts: NodeParts, partition: PartitionId, news: ForkNews): void {
  const { counts, events, hooks } = parts;
  switch (news.type) {
    case "fork-merged":
      counts.forksMerged += news.commits;
      hooks.tellNode({ type: "merged" });
      events.tell({ type: "fork.merged", partition, commitCount: news.commits });
      return;
    case "fork-refused":
      counts.lateCommits += news.entities.length;
      events.tell({
        type: "fork.refused",
        partition,
        node: nodeOf(news.from),
        entities: news.entities,
      });
      return;
    case "fork-rebased":
      events.tell({ type: "fork.rebased", partition, entities: news.entities });
      return;
    case "fork-conflict":
      hooks.tellNode({ ...news, type: "conflict", partition, node: nodeOf(news.from) });
  }
}

function roleChanged(parts: NodeParts, partition: PartitionId, change: RoleChange): void {
  const { serving, term, primary } = change;
  parts.roleChanges.roleChanged(partition, change);
  if (serving === "primary" && term !== undefined) {
    const isNew = parts.ledTerms.get(partition) !== term.number;
    if (isNew && term.number > 1) parts.counts.takeovers += 1;
    parts.ledTerms.set(partition, term.number);
    parts.primaries.lead(partition, term.number);
  } else {
    parts.primaries.resign(partition);
    parts.running.partitionEnded(partition);
    if (primary !== "" && primary !== parts.self && term !== undefined) {
      parts.primaries.heard(partition, nodeOf(primary), term.number);
    }
  }
  parts.commits.reset(partition, serving === "primary");
  parts.calls.waiting.changed(partition);
  if (primary !== "") parts.bootstrap.found();
}

export function diskEvents(parts: NodeParts): DiskEvents {
  return {
    synced: (partition, mark) => {
      if (!parts.isStopped) parts.partitions.synced(partition, mark);
    },
    writeImage: (partition) => {
      // Before the start no replica has its copy yet, and the image would say that there is none.
      if (parts.isStarted && !parts.isStopped) parts.partitions.writeImage(partition);
    },
    evictionsLost: (partition) => {
      if (!parts.isStopped) parts.partitions.evictionsLost(partition);
    },
    unreadable: (error) => {
      parts.foundation.defects.excuse(error);
      parts.foundation.fatal(error);
      // `fatal` acts a moment later. Until then, a half-changed copy must not answer anyone.
      if (parts.isStarted) parts.stop();
    },
    changed: (failure) => {
      if (parts.isStopped) return;
      const state = failure === undefined ? "works" : "fails";
      parts.peers.selfDisk = { ...parts.peers.selfDisk, state };
      for (const link of parts.links.upLinks()) link.send("data", parts.peers.selfDisk);
      parts.partitions.peersChanged();
    },
  };
}
