/** Three members of etcd with its default settings, and a gRPC client for `Put` and `Range`, which is linearizable by default. */
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BUS_PORT_OFFSET, freePort } from "../../support/run/ports.ts";
import { etcdProgram } from "../../support/servers/later-servers.ts";
import type { Place } from "../../support/servers/member.ts";
import { until } from "../../support/servers/server.ts";
import type { Put, Store } from "./stores.ts";

interface Member {
  readonly host: string;
  readonly port: number;
  readonly pid: number;
}

/** Starts one member in each place, and waits until they have a leader. */
export async function startMembers(
  stack: AsyncDisposableStack,
  places: readonly Place[],
): Promise<{ members: Member[]; leader: Member }> {
  if (!existsSync(etcdProgram)) throw new Error("no etcd here; .ci/later-servers installs it");
  const cwd = mkdtempSync(join(tmpdir(), "atoll-bench-"));
  stack.defer(() => rmSync(cwd, { recursive: true }));
  const planned = places.map((place) => {
    const port = freePort();
    return { ...place, port, peerUrl: `http://${place.host}:${port + BUS_PORT_OFFSET}` };
  });
  const members = planned.map(({ host, port, peerUrl, wrapper = [] }) => {
    const url = `http://${host}:${port}`;
    const command = [
      ...wrapper,
      ...[etcdProgram, "--name", `${port}`],
      ...["--listen-client-urls", url, "--advertise-client-urls", url],
      ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ...["--initial-cluster", planned.map((each) => `${each.port}=${each.peerUrl}`).join()],
    ];
    const child = Bun.spawn(command, { cwd, stdout: "ignore", stderr: "ignore" });
    stack.defer(async () => {
      child.kill("SIGKILL");
      await child.exited;
    });
    return { host, port, pid: child.pid };
  });
  let leader: Member | undefined;
  const hasLeader = async (): Promise<boolean> => {
    for (const member of members) {
      const url = `http://${member.host}:${member.port}/metrics`;
      const metrics = await fetch(url).then((reply) => reply.text(), String);
      if (/^etcd_server_is_leader 1/m.test(metrics)) leader = member;
    }
    return leader !== undefined;
  };
  await until(hasLeader, 30_000, () => "the leader of etcd");
  return { members, leader: leader! };
}

/** Writes one key through a member's JSON gateway. Rejects unless the write is confirmed in time. */
export async function putOverHttp({ host, port }: Member, patienceMs: number): Promise<void> {
  const response = await fetch(`http://${host}:${port}/v3/kv/put`, {
    method: "POST",
    body: JSON.stringify({ key: btoa("key"), value: btoa("value") }),
    signal: AbortSignal.timeout(patienceMs),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`etcd refused a write: ${text}`);
}

export async function startEtcd(stack: AsyncDisposableStack, clients: number): Promise<Store> {
  const { members, leader } = await startMembers(stack, Array(3).fill({ host: "127.0.0.1" }));
  const pids = members.map(({ pid }) => pid);
  // As with etcd's own library, all callers share a connection.
  const callers = async (method: Method) =>
    Array(clients).fill(await connectGrpc(stack, leader.port, method));
  return { name: "etcd", pids, puts: await callers("Put"), gets: await callers("Range") };
}

type Method = "Put" | "Range";

const Frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, window: 8 };
const Flag = { endStream: 1, ack: 1, endHeaders: 4 };
const HEAD_BYTES = 9;

/** All texts here are Latin-1, and shorter than 127 bytes. */
const counted = (text: string): string => String.fromCharCode(text.length) + text;

function frame(type: number, flags: number, stream: number, body: string): string {
  const id = [24, 16, 8, 0].map((shift) => (stream >> shift) & 0xff);
  return String.fromCharCode(0, 0, body.length, type, flags, ...id) + body;
}

/** HPACK: POST, http, and three fields that enter the table. Later requests name their places in it. */
const firstHeaders = (method: Method): string =>
  `\x83\x86\x44${counted(`/etcdserverpb.KV/${method}`)}\x41${counted("etcd")}\x5f${counted("application/grpc")}`;
const LATER_HEADERS = "\x83\x86\xc0\xbf\xbe";

/** Writes the frames of HTTP/2 itself, so that the client takes as little processor time from etcd as that for RESP does. */
async function connectGrpc(
  stack: AsyncDisposableStack,
  port: number,
  method: Method,
): Promise<Put> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true }).setDefaultEncoding("latin1");
  stack.defer(() => void socket.destroy());
  await once(socket, "connect");
  socket.write(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${frame(Frame.settings, 0, 0, "")}`);
  socket.write(frame(Frame.window, 0, 0, "\x7f\0\0\0"));
  const calls = new Map<number, PromiseWithResolvers<void>>();
  let rest = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= HEAD_BYTES) {
      const end = HEAD_BYTES + rest.readUIntBE(0, 3);
      if (rest.length < end) return;
      const type = rest[3];
      const flags = rest[4];
      const stream = rest.readUInt32BE(5);
      if (type === Frame.settings && flags === 0) socket.write(frame(type, Flag.ack, 0, ""));
      if (type === Frame.ping)
        socket.write(frame(type, Flag.ack, 0, rest.toString("latin1", HEAD_BYTES, end)));
      // A call that fails ends without a message.
      const isEnd = type === Frame.reset || (type === Frame.headers && flags & Flag.endStream);
      if (isEnd) calls.get(stream)?.reject(new Error("etcd refused a call"));
      if (type === Frame.data) {
        calls.get(stream)?.resolve();
        calls.delete(stream);
      }
      rest = rest.subarray(end);
    }
  });
  socket.on("close", () => {
    for (const call of calls.values()) call.reject(new Error("etcd closed the connection"));
  });
  let stream = -1;
  return (key, value) => {
    stream += 2;
    const call = Promise.withResolvers<void>();
    calls.set(stream, call);
    const request = `\x0a${counted(key)}${method === "Put" ? `\x12${counted(value)}` : ""}`;
    socket.write(
      frame(
        Frame.headers,
        Flag.endHeaders,
        stream,
        stream === 1 ? firstHeaders(method) : LATER_HEADERS,
      ) + frame(Frame.data, Flag.endStream, stream, `\0\0\0\0${counted(request)}`),
    );
    return call.promise;
  };
}
