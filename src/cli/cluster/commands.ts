/** `--cluster <command>` and `atoll cluster <command>`: the cluster manager of redis-cli 7.0. */

import { didYouMean } from "../../base/text/spelling.ts";
import { clientVariable } from "../../terminal/environment.ts";
import { Exit } from "../client/exit.ts";
import type { Options } from "../client/options.ts";
import { Output } from "../client/output.ts";
import { backup } from "./backup/backup.ts";
import { importKeys } from "./backup/import.ts";
import { call, setTimeoutOfAll } from "./call.ts";
import { check, fix, info } from "./check/info.ts";
import { type CommandFacts, idleOptions, usageLine } from "./help.ts";
import { jsonResult } from "./json-result.ts";
import { ClusterManager } from "./manager/manager.ts";
import { ProgressLines } from "./manager/progress-lines.ts";
import { create } from "./members/create.ts";
import { failover } from "./members/failover.ts";
import { addNode, deleteNode } from "./members/members.ts";
import { rebalance } from "./reshard/rebalance.ts";
import { reshard } from "./reshard/reshard.ts";

interface ClusterCommand extends CommandFacts {
  readonly run: (manager: ClusterManager, args: readonly string[]) => Promise<boolean>;
  /** The number of arguments; negative: at least so many. */
  readonly arity: number;
}

const anyNode = {
  args: "<host:port>",
  argsNote: " or <host> <port> - separated by either colon or space",
};

export const commands: Readonly<Record<string, ClusterCommand>> = {
  create: {
    run: create,
    arity: -2,
    args: "host1:port1 ... hostN:portN",
    options: ["replicas <arg>"],
    moreOptions: ["shards <arg>", "yes"],
    about: "Make a cluster of empty nodes.",
  },
  check: {
    run: check,
    arity: -1,
    ...anyNode,
    options: ["search-multiple-owners"],
    about: "Check that the nodes agree, and that each slot has one owner.",
  },
  info: {
    run: info,
    arity: -1,
    ...anyNode,
    options: [],
    about: "Show the keys, slots and replicas of each primary.",
  },
  fix: {
    run: fix,
    arity: -1,
    ...anyNode,
    options: ["search-multiple-owners", "fix-with-unreachable-masters"],
    moreOptions: ["timeout <arg>", "pipeline <arg>", "replace"],
    about: "Complete interrupted moves, and give an owner to slots without one.",
  },
  reshard: {
    run: reshard,
    arity: -1,
    ...anyNode,
    options: [
      "from <arg>",
      "to <arg>",
      "slots <arg>",
      "yes",
      "timeout <arg>",
      "pipeline <arg>",
      "replace",
    ],
    moreOptions: ["use-atomic-slot-migration"],
    about: "Move a number of slots, with their keys, to one primary.",
  },
  rebalance: {
    run: rebalance,
    arity: -1,
    ...anyNode,
    options: [
      "weight <node1=w1...nodeN=wN>",
      "use-empty-masters",
      "timeout <arg>",
      "simulate",
      "pipeline <arg>",
      "threshold <arg>",
      "replace",
    ],
    moreOptions: ["use-atomic-slot-migration"],
    about: "Move slots until each primary has its share.",
  },
  "add-node": {
    run: addNode,
    arity: 2,
    args: "new_host:new_port existing_host:existing_port",
    options: ["slave", "master-id <arg>"],
    about: "Add an empty node: a primary without slots, or a replica.",
  },
  "del-node": {
    run: deleteNode,
    arity: 2,
    args: "host:port node_id",
    options: [],
    moreOptions: ["yes"],
    about: "Remove a node that has no slots.",
  },
  failover: {
    run: failover,
    arity: 1,
    args: "replica_host:replica_port",
    options: [],
    moreOptions: ["force", "takeover"],
    about: "Promote the given replica in place of its primary.",
  },
  call: {
    run: call,
    arity: -2,
    args: "host:port command arg arg .. arg",
    options: ["only-masters", "only-replicas"],
    about: "Send a command to all nodes. Options come before the address.",
  },
  "set-timeout": {
    run: setTimeoutOfAll,
    arity: 2,
    args: "host:port milliseconds",
    options: [],
    about: "Set cluster-node-timeout on all nodes, and in their files.",
  },
  import: {
    run: importKeys,
    arity: 1,
    args: "host:port",
    options: [
      "from <arg>",
      "from-user <arg>",
      "from-pass <arg>",
      "from-askpass",
      "copy",
      "replace",
    ],
    moreOptions: ["timeout <arg>", "allow-incomplete"],
    about: "Move the keys of a single server into the cluster.",
  },
  backup: {
    run: backup,
    arity: 2,
    args: "host:port backup_directory",
    options: [],
    about: "Save an RDB file of each primary, and a list of all nodes.",
  },
  restore: {
    // It needs the engine, which the other commands need not load.
    run: async (manager, args) => (await import("./backup/restore.ts")).restore(manager, args),
    arity: 2,
    args: "host:port backup_directory",
    options: [],
    moreOptions: ["yes", "force", "allow-incomplete"],
    about: "Replace the keys and functions of the cluster with those in a backup.",
  },
  help: {
    run: help,
    arity: 0,
    args: "",
    options: [],
    about: "Show the commands, or the options of one.",
  },
};

/** Returns the exit code. */
export async function runClusterCommand(options: Options, output: Output): Promise<number> {
  const { name, args, options: clusterOptions } = options.cluster!;
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined) {
    const advice = didYouMean(name, Object.keys(commands), "\n");
    output.printError(`Unknown --cluster subcommand${advice}\n`);
    return 1;
  }
  const { arity, run } = command;
  if (arity < 0 ? args.length < -arity : arity > 0 && args.length !== arity) {
    output.printError(
      options.isOwnCommand
        ? `atoll cluster ${name}: wrong number of arguments.\n${usageLine(name, command)}`
        : "[ERR] Wrong number of arguments for specified --cluster sub command\n",
    );
    return 1;
  }
  if (options.isOwnCommand) output.printError(idleOptions(name, command, clusterOptions));
  if (clientVariable("CLUSTER_YES") === "1") clusterOptions.set("yes", "");
  const isFollowed = clusterOptions.has("progress");
  if ((options.format !== "json" && !isFollowed) || name === "help") {
    return (await run(new ClusterManager(options, clusterOptions, output), args)) ? 0 : 1;
  }
  const lines = isFollowed ? new ProgressLines() : undefined;
  const manager = new ClusterManager(options, clusterOptions, new Output(2), lines);
  const isOk = await run(manager, args).catch((error) => {
    if (error instanceof Exit) return false;
    throw error;
  });
  lines?.end();
  manager.output.flush();
  output.printReply(jsonResult(manager, isOk), "json");
  return isOk ? 0 : 1;
}

const COLUMN = 15;

/** Prints the commands. As in redis-cli, the exit code is 1. */
async function help({ output }: ClusterManager): Promise<boolean> {
  output.print("Cluster Manager Commands:\n");
  for (const [name, { args, argsNote = "", options }] of Object.entries(commands)) {
    // This text is that of redis-cli, which lacks these two.
    if (name === "restore" || name === "failover") continue;
    output.print(`  ${name.padEnd(COLUMN)}${args}${argsNote}\n`);
    for (const option of options) output.print(`${" ".repeat(COLUMN)}  --cluster-${option}\n`);
  }
  output.print(
    "\nFor check, fix, reshard, del-node, set-timeout, info, rebalance, call, import, backup you " +
      "can specify the host and port of any working node in the cluster.\n" +
      "\nCluster Manager Options:\n" +
      `  ${"--cluster-yes".padEnd(COLUMN)}Automatic yes to cluster commands prompts\n\n`,
  );
  return false;
}
