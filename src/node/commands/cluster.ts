/** The CLUSTER command: converts between arguments, the cluster core, and replies. */

import { Command } from "../../../assembly/command-ids.ts";
import { isHostName } from "../../base/net/address.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import {
  array,
  bulk,
  bulks,
  emptyArray,
  error,
  integer,
  map,
  nullValue,
  type ReplyValue,
  simple,
  verbatim,
} from "../../base/redis/reply.ts";
import type {
  LinkDescription,
  Shard,
  SlotsNode,
  SlotsRange,
} from "../../cluster/commands/queries.ts";
import type { AdminReply } from "../../cluster/effects.ts";
import type { AdminCommand } from "../../cluster/events.ts";
import { toldStates } from "../../health/site.ts";
import { instructionsOfWords } from "../../resp/site-instructions.ts";
import { nodesUser } from "../../secret/derived.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import { originOf } from "../cluster/origin.ts";
import type { HostReply } from "../host-command.ts";
import { flushSlot } from "./flush-slot.ts";
import {
  container,
  type Handler,
  type HostCall,
  notAnInteger,
  outOfMemory,
  subcommandSyntaxError,
  syntaxError,
} from "./host-call.ts";
import { LayoutReplies } from "./layout-replies.ts";
import { setSlot } from "./set-slot.ts";
import { slotImportTasks } from "./slot-import-tasks.ts";
import { slotMigrationHandlers } from "./slot-migrations.ts";
import { clusterDisabled, isSlotNotice } from "./slot-notices.ts";
import { slotStats } from "./slot-stats.ts";
import { verify } from "./verify.ts";

/** A subcommand of CLUSTER: converts the arguments, calls the core, and converts the result to a reply. */
type ClusterHandler = (cluster: ClusterRuntime, call: HostCall, layout: LayoutReplies) => HostReply;

/** Returns the handler of CLUSTER; `cluster` is undefined on a node without cluster mode. */
export function clusterHandlers(
  cluster: ClusterRuntime | undefined,
): ReadonlyMap<Command, Handler> {
  if (cluster === undefined) return new Map([[Command.Cluster, withoutCluster]]);
  const layout = new LayoutReplies(cluster.core);
  const subcommands: Record<string, Handler> = {};
  for (const [name, handler] of Object.entries(handlers)) {
    subcommands[name] = (call) => handler(cluster, call, layout);
  }
  const handler = container(subcommands);
  return new Map([
    [Command.Cluster, (call) => (call.client.plain ? clusterDisabled : handler(call))],
  ]);
}

/** A single server may follow a node of a cluster, or load its files. */
function withoutCluster(call: HostCall): HostReply {
  if (call.row.name === "flushslot" && call.client.kind === "master") return flushSlot(call);
  return isSlotNotice(call) ? simple("OK") : clusterDisabled;
}

const handlers: Readonly<Record<string, ClusterHandler>> = {
  // Queries.
  info: (cluster, call, layout) => {
    const { secretInfo } = cluster;
    const reply = (): ReplyValue => verbatim(cluster.core.queries.info() + secretInfo);
    // The links of the bus change without the layout.
    return secretInfo === "" ? layout.get(call, reply) : reply();
  },
  myid: (cluster) => bulk(cluster.core.queries.myId),
  myshardid: (cluster) => bulk(cluster.core.queries.shardId),
  "slot-stats": slotStats,
  nodes: (cluster, call, layout) =>
    layout.get(call, (origin) =>
      verbatim(cluster.core.queries.nodes(!call.client.link.usesTls, origin)),
    ),
  slots: (cluster, call, layout) =>
    layout.get(call, (origin) =>
      array(cluster.core.queries.slots(!call.client.link.usesTls, origin).map(slotsRange)),
    ),
  shards: (cluster, call, layout) =>
    layout.get(call, (origin) => array(cluster.core.queries.shards(origin).map(shard))),
  links: (cluster) => array(cluster.core.queries.links().map((link) => linkReply(cluster, link))),
  replicas,
  slaves: replicas,
  "count-failure-reports": (cluster, call) => {
    const answer = cluster.core.queries.countFailureReports(call.text(2));
    return typeof answer === "number" ? integer(answer) : adminReply(answer);
  },
  keyslot: (_cluster, call) => integer(call.node.engine.slots.ofKey(call.bytes(2))),
  countkeysinslot: (cluster, call) => {
    const slot = call.integer(2);
    if (slot === undefined) return notAnInteger;
    if (slot < 0 || slot >= SLOT_COUNT) return error("ERR Invalid slot");
    return integer(cluster.slotDeletions.countKeys(slot, call.database));
  },
  getkeysinslot: (cluster, call) => {
    const slot = call.integer(2);
    const count = slot === undefined ? undefined : call.integer(3);
    if (slot === undefined || count === undefined) return notAnInteger;
    if (slot < 0 || slot >= SLOT_COUNT || count < 0) {
      return error("ERR Invalid slot or number of keys");
    }
    const { database, node } = call;
    const most = Math.min(count, cluster.slotDeletions.countKeys(slot, database));
    if (most === 0) return emptyArray;
    const keys = node.engine.slots.keys(slot, most, database);
    return keys === undefined ? outOfMemory : bulks(keys);
  },
  // Changes.
  verify,
  meet: (cluster, call) => {
    if (call.count !== 4 && call.count !== 5) return subcommandSyntaxError(call);
    const host = call.text(2);
    const port = call.text(3);
    const busPort = call.count === 5 ? call.text(4) : null;
    const meetAt = (ip: string): ReplyValue => admin(cluster, { kind: "meet", ip, port, busPort });
    const isName = isHostName(host) && /[a-z]/i.test(host);
    if (!isName || call.insideExec) return meetAt(host);
    return {
      kind: "later",
      begin: (answer) => cluster.bus.lookUp(host, (ip) => answer(meetAt(ip ?? host))),
    };
  },
  forget: (cluster, call) => admin(cluster, { kind: "forget", nodeId: call.text(2) }),
  replicate,
  failover,
  reset,
  addslots: (cluster, call) => admin(cluster, { kind: "addSlots", slots: call.textsFrom(2) }),
  delslots: (cluster, call) => admin(cluster, { kind: "delSlots", slots: call.textsFrom(2) }),
  addslotsrange: (cluster, call) => ranges(cluster, call, "addSlotsRange"),
  delslotsrange: (cluster, call) => ranges(cluster, call, "delSlotsRange"),
  flushslot: (_cluster, call) => flushSlot(call),
  flushslots: (cluster) => admin(cluster, { kind: "flushSlots", dbEmpty: isEmpty(cluster) }),
  setslot: setSlot,
  "set-config-epoch": (cluster, call) =>
    admin(cluster, { kind: "setConfigEpoch", epoch: call.text(2) }),
  ...slotMigrationHandlers,
  migration: slotImportTasks,
  bumpepoch: bumpEpoch,
  saveconfig: (cluster) => admin(cluster, { kind: "saveConfig" }),
  keeper,
};

function keeper({ site }: ClusterRuntime, call: HostCall): ReplyValue {
  const state = toldStates.find((each) => each === call.word(2));
  if (state === undefined) return syntaxError;
  if (call.count > 4) {
    // Whoever sets the time or the voters can destroy data, which the right to this command alone does not allow.
    const isBox = call.client.user === nodesUser && call.node.access.secretUsers !== undefined;
    if (!isBox)
      return error(
        "ERR only the box of this node may send CLUSTER KEEPER with options after the state and the text",
      );
    const instructions = instructionsOfWords(call.textsFrom(4));
    if (instructions === undefined) return syntaxError;
    site.tell(instructions);
  }
  site.heartbeat?.onToldBy(call.client);
  call.node.history.keeper.tell(state, call.text(3));
  return simple("OK");
}

function isEmpty(cluster: ClusterRuntime): boolean {
  cluster.slotDeletions.finishAll();
  return cluster.node.engine.isEmpty;
}

function admin(cluster: ClusterRuntime, command: AdminCommand): ReplyValue {
  return adminReply(cluster.admin(command));
}

function adminReply(reply: AdminReply): ReplyValue {
  return reply.kind === "ok" ? simple(reply.text) : error(reply.text);
}

function ranges(
  cluster: ClusterRuntime,
  call: HostCall,
  kind: "addSlotsRange" | "delSlotsRange",
): ReplyValue {
  if (call.count % 2 === 1) {
    return error(`ERR wrong number of arguments for '${call.row.fullName}' command`);
  }
  return admin(cluster, { kind, bounds: call.textsFrom(2) });
}

function bumpEpoch(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  if (call.count === 2) return admin(cluster, { kind: "bumpEpoch" });
  if (call.count === 3 && call.word(2) === "outrank") return admin(cluster, { kind: "outrank" });
  return error(`ERR wrong number of arguments for '${call.row.fullName}' command`);
}

function replicate(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  if (call.count === 3) {
    return admin(cluster, { kind: "replicate", nodeId: call.text(2), dbEmpty: isEmpty(cluster) });
  }
  const isNoOne = call.count === 4 && call.word(2) === "no" && call.word(3) === "one";
  return isNoOne ? admin(cluster, { kind: "replicateNoOne" }) : subcommandSyntaxError(call);
}

function failover(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  const option = call.word(2);
  if (call.count === 2) return admin(cluster, { kind: "failover", mode: "normal" });
  if (option === "lose-data") return admin(cluster, { kind: "acceptLoss" });
  if (option !== "force" && option !== "takeover") return syntaxError;
  return admin(cluster, { kind: "failover", mode: option });
}

function reset(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  const option = call.word(2);
  if (call.count === 3 && option !== "hard" && option !== "soft") return syntaxError;
  return admin(cluster, { kind: "reset", hard: option === "hard", dbEmpty: isEmpty(cluster) });
}

function replicas(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  const answer = cluster.core.queries.replicas(
    call.text(2),
    !call.client.link.usesTls,
    originOf(call.client, call.node.configuration),
  );
  return "kind" in answer ? adminReply(answer) : bulks(answer);
}

// Reply formats.

function slotsRange({ start, end, nodes }: SlotsRange): ReplyValue {
  return array([integer(start), integer(end), ...nodes.map(slotsNode)]);
}

function slotsNode(node: SlotsNode): ReplyValue {
  const metadata = node.metadata.map(([name, value]) => [bulk(name), bulk(value)] as const);
  return array([
    node.endpoint === null ? nullValue : bulk(node.endpoint),
    integer(node.port),
    bulk(node.id),
    map(metadata),
  ]);
}

function shard({ slots, nodes }: Shard): ReplyValue {
  const members = nodes.map((fields) =>
    map(
      fields.map(
        ([name, value]) =>
          [bulk(name), typeof value === "number" ? integer(value) : bulk(value)] as const,
      ),
    ),
  );
  return map([
    [bulk("slots"), array(slots.map((slot) => integer(slot)))],
    [bulk("nodes"), array(members)],
  ]);
}

function linkReply(cluster: ClusterRuntime, link: LinkDescription): ReplyValue {
  const buffers = cluster.bus.buffersOf(link.linkId);
  return map([
    [bulk("direction"), bulk(link.direction)],
    [bulk("node"), bulk(link.nodeId)],
    [bulk("create-time"), integer(link.createdMs)],
    [bulk("events"), bulk(buffers.usedBytes > 0 ? "rw" : "r")],
    [bulk("send-buffer-allocated"), integer(buffers.allocatedBytes)],
    [bulk("send-buffer-used"), integer(buffers.usedBytes)],
  ]);
}
