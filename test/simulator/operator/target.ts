/** Connects the real `atoll recover` to simulated boxes and nodes. The texts of INFO and CLUSTER come from the real cores. */

import { addressText, splitAddress } from "../../../src/base/net/address.ts";
import type { BoxTarget } from "../../../src/cli/recover/target.ts";
import { silence } from "../../../src/deployment/collect/source.ts";
import { encodeCauses } from "../../../src/health/wire.ts";
import { targetShape } from "../../../src/keeper/reshape/record.ts";
import { escapeSeparators } from "../../../src/resp/keeper-info.ts";
import type { SimBox } from "../site/box.ts";
import type { BoxNode } from "../site/node.ts";
import { commandOf } from "../site/steps.ts";

export function targetOn(box: SimBox): BoxTarget {
  const { world } = box;
  const nodeAt = (address: string) => {
    const { host, port } = splitAddress(address);
    const other = world.boxAt(host);
    if (other === undefined || !world.network.connected(box, other)) return undefined;
    return other.nodes.find((node) => node.port === port && node.up);
  };
  const source = {
    isThorough: true,
    reachesAllNodes: true,
    nowMs: () => world.nowMs,
    locate: async ({ host, port }) => ({ host, port, ip: host, machine: host }),
    read: async (address) => {
      const node = nodeAt(address);
      if (node === undefined) return silence("It does not answer.");
      return { info: infoOf(node), askedMs: world.nowMs, answeredMs: world.nowMs };
    },
    ask: async (address, commands) => {
      const node = nodeAt(address);
      return node
        ? commands.map((words) => replyOf(answer(node, words)))
        : silence("It does not answer.");
    },
    [Symbol.asyncDispose]: async () => {},
  };
  const call = async (address, ...words) => {
    const node = nodeAt(addressText(address));
    if (node === undefined) throw new Error("the node does not answer");
    return replyOf(answer(node, words));
  };
  return {
    kind: "box",
    host: box.ip,
    nowMs: source.nowMs,
    openSource: () => source,
    openNodes: () => ({ call }),
    read: async () => stateOf(box),
    submit: async (request) => afterRound(box).submit(request),
  };
}

/** A real box also makes a round before it decides about a request. */
export function afterRound(box: SimBox): SimBox {
  box.heartbeats?.wake("a request");
  const { answers } = box;
  box.world.until("a round ends", 5000, () => box.answers !== answers || !box.keeper);
  return box;
}

function stateOf({ keeper, clockMs }: SimBox) {
  if (keeper === undefined) throw new Error("the box is not running");
  return {
    health: keeper.healthAt(clockMs),
    site: {
      boxes: keeper.lines(),
      outlook: keeper.outlook,
      shape: targetShape(keeper.record.site),
      isReshaped: keeper.record.site.reshaping !== undefined,
      isSettling: keeper.settlesInMs > 0,
      hasMoved: false,
    },
  };
}

function answer(node: BoxNode, words: readonly string[]) {
  const { queries } = node.core;
  if (words[0] === "INFO") return infoOf(node);
  switch (words.join(" ")) {
    case "CLUSTER NODES":
      return queries.nodes(false);
    case "CLUSTER INFO":
      return queries.info();
    case "CLUSTER SHARDS":
      return queries
        .shards()
        .map(({ slots, nodes }) => ["slots", slots, "nodes", nodes.map((each) => each.flat())]);
    case "CONFIG GET cluster-node-timeout":
      return [words[2], node.options.nodeTimeoutMs];
    default: {
      const reply = node.admin(commandOf(words));
      node.cluster.note(`--- ${node.name} is sent ${words.join(" ")}: ${reply.text}`);
      if (reply.kind === "error") throw new Error(reply.text);
      return reply.text;
    }
  }
}

function replyOf(value) {
  if (Array.isArray(value)) return { type: "array", text: "", items: value.map(replyOf) };
  return { type: "string", text: String(value), items: [] };
}

function infoOf(node: BoxNode): string {
  const { data, box, core, durableFacts: durable } = node;
  const { hasVote, voterCount } = core.queries.siteFacts;
  const health = box.keeper.healthAt(box.clockMs);
  const fields = {
    run_id: `${node.id}-${node["life"]}`,
    uptime_in_seconds: Math.floor((node.cluster.nowMs - node["returnedMs"]) / 1000),
    loading: Number(!data.up),
    aof_enabled: 1,
    cluster_enabled: 1,
    files_are_refused: Number(core.queries.refusesOwnFiles),
    files_damage: core.queries.fileDamage ?? "",
    cluster_keeper_state: box.keeper.outlook.state,
    cluster_site_health: health.level,
    cluster_site_reason: escapeSeparators(health.reason),
    cluster_site_causes: encodeCauses(health.causes),
    cluster_site_boxes_vote: Number(node.state.boxVoterIds !== null),
    cluster_site_voters: voterCount,
    cluster_site_has_vote: Number(hasVote),
    ...(durable && {
      cluster_durable_state: durable.state,
      cluster_durable_term: durable.term,
      cluster_durable_members: durable.memberIds.join(" "),
      cluster_durable_current: durable.currentIds.join(" "),
      cluster_durable_causes: encodeCauses(durable.causes),
      cluster_durable_trouble: escapeSeparators(durable.trouble),
    }),
  };
  return [
    "# Server\r\natoll_version:0.5.0\r\n# Clients",
    ...Object.entries(fields).map(([name, value]) => `${name}:${value}`),
    data["core"]?.infoReplication(node.clockMs) ?? "role:slave",
    "# Keyspace",
    data.values.size > 0 ? `db0:keys=${data.values.size},expires=0,avg_ttl=0\r\n` : "",
  ].join("\r\n");
}
