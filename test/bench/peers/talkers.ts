/** Clients for what redis-benchmark cannot do: several commands at a time, waits, and subscriptions. */
import { encodeCommand, RespClient } from "../../support/clients/resp-client.ts";
import type { Row } from "../load.ts";
import { percentile } from "../report.ts";

/** Commands are joined by ` ; `. `#` stands for a number. */
export function commandsOf(text: string, number = 0): string[][] {
  return text.split(" ; ").map((command) => command.replaceAll("#", `${number}`).split(" "));
}

/** Clients that stay connected during a work, and discard what they get. Each has a number of its own. */
export interface Company {
  readonly count: number;
  readonly sends: string;
  /** They send it again after each reply. */
  readonly repeats?: boolean;
}

export async function connectCompany(port: number, company: Company): Promise<Bun.Socket[]> {
  const sockets = [];
  for (let number = 0; number < company.count; number++) {
    const bytes = Buffer.concat(commandsOf(company.sends, number).map(encodeCommand));
    let isFirst = true;
    const data = (socket: Bun.Socket, chunk: Buffer): void => {
      if (isFirst && chunk[0] === 0x2d) throw new Error(`${company.sends}: ${chunk}`);
      isFirst = false;
      if (company.repeats) socket.write(bytes);
    };
    const socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: { data } });
    socket.write(bytes);
    sockets.push(socket);
  }
  return sockets;
}

/** Each client sends all of `sends` at once, and again when it has the replies. That is one request. */
export interface Talk {
  readonly clients: number;
  readonly first?: string;
  readonly sends: string;
}

const VARIANTS = 1000;

export async function runTalk(port: number, talk: Talk, requests: number): Promise<Row> {
  const count = commandsOf(talk.sends).length;
  const variants = Array.from({ length: VARIANTS }, (_, number) =>
    Buffer.concat(commandsOf(talk.sends, number).map(encodeCommand)),
  );
  const latencies: number[] = [];
  const startedMs = performance.now();
  let sent = 0;
  const run = async (): Promise<void> => {
    const client = await RespClient.connect({ port });
    for (const words of talk.first ? commandsOf(talk.first) : []) await client.must(...words);
    while (sent < requests) {
      const sentMs = performance.now();
      client.send(variants[sent++ % VARIANTS]);
      for (let left = count; left > 0; left--) {
        const reply = await client.next();
        if (reply instanceof Error) throw reply;
      }
      latencies.push(performance.now() - sentMs);
    }
    client.close();
  };
  await Promise.all(Array.from({ length: talk.clients }, run));
  const perSecond = (requests * 1000) / (performance.now() - startedMs);
  return { perSecond, p50Ms: percentile(latencies, 50), p99Ms: percentile(latencies, 99) };
}
