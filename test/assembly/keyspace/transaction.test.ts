import { beforeAll, expect, test } from "bun:test";
import { Client, ClientFlag, Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import {
  encode,
  type Host,
  type Reply,
  Session,
  sound,
  startEngines,
} from "../../support/engine/harness.ts";
import { message } from "../../support/engine/transcript.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { seeded } from "../../support/run/seed.ts";

/** MULTI, EXEC and DISCARD. Behaviour: Redis 7.0 multi.c. */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

test("errors while queueing abort EXEC, errors while running do not", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    expect(message(session.call("EXEC"))).toBe("ERR EXEC without MULTI");
    expect(message(session.call("DISCARD"))).toBe("ERR DISCARD without MULTI");
    session.call("MULTI");
    expect(message(session.call("MULTI"))).toBe("ERR MULTI calls can not be nested");
    session.call("SET", "a", "x");
    expect(session.call("EXEC")).toEqual(["OK"]);
    for (const wrong of [["NOSUCH"], ["GET"], ["OBJECT", "NOSUCH", "k"]]) {
      session.call("MULTI");
      session.call("SET", "a", "y");
      expect(message(session.call(...wrong))).not.toBe("");
      expect(message(session.call("EXEC"))).toBe(
        "EXECABORT Transaction discarded because of previous errors.",
      );
      expect(session.call("GET", "a")).toBe("x");
    }
    session.call("MULTI");
    session.call("INCR", "a");
    session.call("SET", "a", "z", "WRONG");
    session.call("SET", "b", "1");
    const replies = session.call("EXEC") as Reply[];
    expect(replies.map(message)).toEqual([
      "ERR value is not an integer or out of range",
      "ERR syntax error",
      "",
    ]);
    expect(session.call("GET", "b")).toBe("1");
  }
});

test("replies to host commands inside EXEC have the right position, also in one pipeline", async () => {
  let inside = 0;
  const host: Host = (argv, session) => {
    const flags = session.flags;
    if ((flags & ClientFlag.Executing) !== 0) inside++;
    // A host command may change the client; here, its protocol.
    if (argv[0] === "HELLO") session.engine.setClientWord(session.handle, Client.Protocol, 3);
    return `+${argv.join(" ")}\r\n`;
  };
  for (const instance of await startEngines()) {
    inside = 0;
    const session = new Session(instance, { host });
    const commands = [
      ["LOLWUT", "0"],
      ["MULTI"],
      ["SET", "a", "1"],
      ["LOLWUT", "1"],
      ["GET", "none"],
      ["HELLO"],
    ];
    commands.push(["GET", "none"], ["LOLWUT", "2"], ["EXEC"], ["LOLWUT", "3"], ["GET", "a"]);
    session.feed(Buffer.concat(commands.map(encode)));
    expect(session.replies()).toEqual([
      "LOLWUT 0",
      "OK",
      ...Array.from({ length: 6 }, () => "QUEUED"),
      ["OK", "LOLWUT 1", null, "HELLO", null, "LOLWUT 2"],
      "LOLWUT 3",
      "1",
    ]);
    expect(inside).toBe(3);
    expect(session.flags & (ClientFlag.Multi | ClientFlag.Executing)).toBe(0);
  }
});

test("random transactions of five clients against a model", async () => {
  const seed = 0x7a5;
  for (const instance of await startEngines()) {
    instance.engine.setSetting(Setting.Journal, 1);
    const random = seeded(seed);
    const model = new Map<string, string>();
    const clients = Array.from({ length: 5 }, () => ({
      session: new Session(instance),
      queue: undefined as [string, string][] | undefined,
      watched: new Set<string>(),
      dirty: false,
    }));
    const write = (key: string, value: string): void => {
      model.set(key, value);
      for (const each of clients) if (each.watched.has(key)) each.dirty = true;
    };
    for (let step = 0; step < 8_000; step++) {
      const client = clients[random() % 5] as (typeof clients)[number];
      const { session } = client;
      const key = `k${random() % 8}`;
      const where = `${instance.name}, seed ${seed}, step ${step}`;
      switch (random() % 6) {
        case 0:
          if (client.queue !== undefined) break;
          session.call("WATCH", key);
          client.watched.add(key);
          break;
        case 1:
          if (client.queue === undefined) {
            session.call("MULTI");
            client.queue = [];
          }
          break;
        case 2:
        case 3: {
          const value = `${step}`;
          const reply = session.call("SET", key, value);
          if (client.queue === undefined) write(key, value);
          else client.queue.push([key, value]);
          expect(`${where}: ${reply}`).toBe(
            `${where}: ${client.queue === undefined ? "OK" : "QUEUED"}`,
          );
          break;
        }
        case 4:
          if (client.queue === undefined) {
            expect(session.call("GET", key)).toBe(model.get(key) ?? null);
            break;
          }
          if (random() % 4 === 0) session.call("DISCARD");
          else {
            const reply = session.call("EXEC");
            expect(`${where}: ${reply === null}`).toBe(`${where}: ${client.dirty}`);
            client.watched.clear();
            if (!client.dirty) for (const [name, value] of client.queue) write(name, value);
          }
          client.queue = undefined;
          client.watched.clear();
          client.dirty = false;
          break;
        default:
          if (client.queue === undefined && random() % 10 === 0) {
            session.call("UNWATCH");
            client.watched.clear();
            client.dirty = false;
          }
      }
    }
    for (const { session } of clients) session.free();
    const reader = new Session(instance);
    for (const [key, value] of model) expect(reader.call("GET", key)).toBe(value);
    expect(instance.engine.counters.stat(Stat.ClientMemory)).toBe(0);
    expect(sound(instance)).toBe(true);
  }
});
