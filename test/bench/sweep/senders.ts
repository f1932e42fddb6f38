/** Sends the sweep's pipelines over RESP or REST, and discards the replies without parsing them. */
import {
  type Argument,
  encodeCommand,
  ReplyError,
  RespClient,
} from "../../support/clients/resp-client.ts";
import { REST_TOKEN, type Target } from "./interfaces.ts";

export type Commands = readonly Argument[][];

export interface Sender extends Disposable {
  /** Runs the commands, and returns false if one of them is refused. */
  accepts(commands: Commands): Promise<boolean>;
  /** Encodes the commands once. The result sends them, and waits for the last reply. */
  prepare(commands: Commands): () => Promise<void>;
}

export async function senderTo({ port, restPort }: Target): Promise<Sender> {
  return restPort === undefined ? await respSender(port) : restSender(restPort);
}

const LAST_REPLY = "that was the last reply\r\n";

export async function respSender(port: number): Promise<Sender> {
  let answered = Promise.withResolvers<void>();
  let rest: Buffer = Buffer.alloc(0);
  let tail = "";
  const write = (socket: Bun.Socket): void => {
    if (rest.length > 0) rest = rest.subarray(Math.max(0, socket.write(rest)));
  };
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: {
      drain: write,
      data(_, chunk) {
        tail = (tail + chunk.subarray(-LAST_REPLY.length).toString()).slice(-LAST_REPLY.length);
        if (tail === LAST_REPLY) answered.resolve();
      },
      close: () => answered.reject(new Error(`the server on port ${port} closed the connection`)),
    },
  });
  const prepare = (commands: Commands) => {
    const bytes = Buffer.concat([...commands, ["ECHO", LAST_REPLY.trim()]].map(encodeCommand));
    return () => {
      answered = Promise.withResolvers<void>();
      rest = bytes;
      write(socket);
      return answered.promise;
    };
  };
  // The first reply shows that the cost of connecting is behind us.
  await prepare([])();
  return {
    prepare,
    async accepts(commands) {
      const client = await RespClient.connect({ port }, { binary: true });
      const replies = await client.pipeline(commands).finally(() => client.close());
      return !replies.some((reply) => reply instanceof ReplyError);
    },
    [Symbol.dispose]: () => socket.end(),
  };
}

/** The commands in one request. With more, the replies of the largest samples would exceed the limit of a response. */
const REST_BATCH = 50;

function restSender(port: number): Sender {
  const post = (body: string) =>
    fetch(`http://127.0.0.1:${port}/pipeline`, {
      method: "POST",
      headers: { Authorization: `Bearer ${REST_TOKEN}` },
      body,
    });
  return {
    prepare(commands) {
      const bodies: string[] = [];
      for (let at = 0; at < commands.length; at += REST_BATCH)
        bodies.push(JSON.stringify(commands.slice(at, at + REST_BATCH)));
      return async () => {
        for (const body of bodies) {
          const response = await post(body);
          if (!response.ok) throw new Error(`REST answers ${await response.text()}`);
          await response.arrayBuffer();
        }
      };
    },
    async accepts(commands) {
      const response = await post(JSON.stringify(commands));
      const replies = await response.json();
      return response.ok && replies.every((reply) => reply.error === undefined);
    },
    [Symbol.dispose]() {},
  };
}
