/** Peak memory and time of replies that are far larger than their requests, on each way into a cluster. */
import { connect } from "node:net";
import { encodeCommand } from "../support/clients/resp-client.ts";
import { DashboardClient, dashboardArgs } from "../support/dashboard/dashboard.ts";
import { PlainCluster } from "../support/plain/plain.ts";
import { freePorts } from "../support/run/ports.ts";
import { type LargeReply, largeKey, largeReplies } from "../support/samples/large-replies.ts";
import { watchPeak } from "../support/servers/peak-memory.ts";
import { progress, say } from "./pair.ts";
import { table } from "./report.ts";

interface Entrance {
  readonly port: number;
  readonly plainPort: number;
  readonly httpPort: number;
  /** The address of the key's node. */
  readonly owner: string;
}

/** Returns how many bytes have come back. */
type Send = (commands: string[][], entrance: Entrance) => Promise<number>;

function overSocket(commands: string[][], port: number): Promise<number> {
  const socket = connect({ host: "127.0.0.1", port });
  socket.write(Buffer.concat([...commands, ["QUIT"]].map(encodeCommand)));
  let bytes = 0;
  socket.on("data", (chunk) => (bytes += chunk.length)).on("error", () => {});
  return new Promise((resolve) => socket.on("close", () => resolve(bytes)));
}

const plain: Send = (commands, { plainPort }) => overSocket(commands, plainPort);

const rest: Send = async (commands, { httpPort }) => {
  const [path, body] =
    commands.length > 1 ? ["multi-exec", commands.slice(1, -1)] : ["", commands[0]];
  const response = await fetch(`http://127.0.0.1:${httpPort}/${path}`, {
    method: "POST",
    body: JSON.stringify(body),
  });
  return (await response.bytes()).length;
};

const dashboard: Send = async (commands, { httpPort, owner }) => {
  const { headers } = await new DashboardClient(httpPort).post("run", [
    { target: owner, commands },
  ]);
  return Number(headers.get("content-length"));
};

const WAYS: readonly { name: string; shards: number; isOwner: boolean; send: Send }[] = [
  { name: "client port", shards: 1, isOwner: true, send: (all, { port }) => overSocket(all, port) },
  { name: "plain port of a replica", shards: 1, isOwner: false, send: plain },
  { name: "plain port of another shard", shards: 2, isOwner: false, send: plain },
  { name: "REST", shards: 1, isOwner: true, send: rest },
  { name: "REST at another shard", shards: 2, isOwner: false, send: rest },
  { name: "dashboard", shards: 1, isOwner: true, send: dashboard },
];

/** Each row has new processes, so that it cannot use memory that an earlier one has left. */
async function measureRow(way: (typeof WAYS)[number], reply: LargeReply): Promise<string[]> {
  const firstHttpPort = freePorts(2);
  const args = [
    "--save",
    "",
    "--http-rest",
    "yes",
    "--client-output-buffer-limit",
    "normal 64mb 0 0",
  ];
  const { shards, isOwner, send } = way;
  const nodes = await PlainCluster.start({
    shards,
    replicas: shards === 1 && !isOwner ? 1 : 0,
    nodeTimeoutMs: 15_000,
    ownArgs: [0, 1].map((at) => [...args, ...dashboardArgs(firstHttpPort + at)]),
  });
  try {
    const ownerAt = (await nodes.member(0).call("EXISTS", largeKey)) === 0 ? 0 : 1;
    const at = isOwner ? ownerAt : 1 - ownerAt;
    const owner = nodes.member(ownerAt);
    const entrance = {
      port: owner.port,
      plainPort: nodes.plainPort(at),
      httpPort: firstHttpPort + at,
      owner: `127.0.0.1:${owner.port}`,
    };
    await send([["EXISTS", largeKey]], entrance);
    const cells = [];
    for (const megabytes of [1, 10, reply.isOfData ? 150 : 600]) {
      for (const command of [["FLUSHALL"], ...reply.prepare(megabytes)])
        await owner.call(...command);
      if (shards === 1 && !isOwner) await owner.call("WAIT", 1, 0);
      await owner.call("MEMORY", "PURGE");
      const growths = [owner, nodes.member(at)].map(({ pid }) => watchPeak(pid));
      const startedMs = performance.now();
      const isWhole = (await send(reply.ask(megabytes), entrance)) > megabytes * 4e5;
      const elapsedMs = performance.now() - startedMs;
      const growth = Math.max(...growths.map((each) => each()));
      cells.push(growth.toFixed(0), elapsedMs.toFixed(0), isWhole ? "whole" : "refused");
    }
    return cells;
  } finally {
    await nodes.stop();
  }
}

export async function measureLargeReplies({ only }: { only: RegExp }): Promise<void> {
  for (const way of WAYS) {
    const rows = [
      ["", ...["1 MB", "10 MB", "beyond"].flatMap((size) => [`${size}: MiB`, "ms", ""])],
    ];
    for (const reply of largeReplies) {
      if (!only.test(`${way.name}: ${reply.name}`)) continue;
      progress(`${way.name}: ${reply.name}`);
      rows.push([reply.name, ...(await measureRow(way, reply))]);
    }
    progress("");
    if (rows.length > 1)
      say(
        `\nLarge replies, ${way.name}: the largest growth of a node, and the time\n\n${table(rows)}`,
      );
  }
}
