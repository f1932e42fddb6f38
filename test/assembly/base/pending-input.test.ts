/** Unfinished commands of clients use only memory for the bytes that have arrived, and their total is limited. */
import { beforeAll, expect, test } from "bun:test";
import { ClientFlag, Stat } from "../../../assembly/abi.ts";
import {
  encode,
  type Instance,
  Session,
  sound,
  startEngines,
} from "../../support/engine/harness.ts";
import { entry, loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const mebibyte = 1 << 20;

/** Lets the engine's memory grow by at most `megabytes` from now on. */
function limit(instance: Instance, megabytes: number): void {
  const pages = instance.build.memory.buffer.byteLength / 65_536;
  entry(instance.build, "limitMemory")(pages + megabytes * 16);
}

/** Returns a client that has announced a value of `length` bytes and sent `sent` of them. */
function announce(instance: Instance, key: string, length: number, sent: number): Session {
  const head = `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${length}\r\n`;
  return new Session(instance).feed(Buffer.from(head + "v".repeat(sent)));
}

test("announced values use no memory before they arrive", async () => {
  for (const instance of await startEngines()) {
    const before = instance.engine.usedMemory;
    // Eight values of 512 MiB, then ever smaller ones, which claim the rest of the memory.
    const waiting = Array.from({ length: 20 }, (_, at) =>
      announce(instance, `k${at}`, (512 * mebibyte) >> Math.max(0, at - 7), 3),
    );
    expect(instance.engine.usedMemory - before).toBeLessThan(mebibyte);
    const other = new Session(instance);
    for (let at = 0; at < 30; at++) {
      expect(other.call("SET", `x${at}`, "v".repeat(mebibyte))).toBe("OK");
    }
    const primary = new Session(instance, { flags: ClientFlag.Primary });
    primary.feed(encode(["SET", "from", "primary"]));
    expect(other.call("GET", "from")).toBe("primary");
    for (const session of waiting) session.free();
    expect(instance.engine.counters.stat(Stat.ClientMemory)).toBe(0);
    expect(sound(instance)).toBe(true);
  }
});

test("a value arrives completely even if its reserved memory was released", async () => {
  for (const instance of await startEngines()) {
    limit(instance, 64);
    const length = 20 * mebibyte;
    const slow = announce(instance, "slow", length, 100_000);
    const other = new Session(instance);
    let stored = 0;
    while (stored < 70 && other.call("SET", `x${stored}`, "v".repeat(mebibyte)) === "OK") stored++;
    for (let at = 0; at < stored; at += 1) other.call("DEL", `x${at}`);
    const rest = Buffer.alloc(length - 100_000 + 2, "w");
    rest.write("\r\n", rest.length - 2);
    slow.feed(rest, [70_001, 900_000, 3_000_000]);
    expect(slow.raw()).toBe("+OK\r\n");
    expect(stored).toBeGreaterThan(50);
    const value = String(other.call("GET", "slow"));
    expect(value.length).toBe(length);
    expect(value.lastIndexOf("v")).toBe(99_999);
    expect(sound(instance)).toBe(true);
  }
});

test("unfinished commands use at most a quarter of the memory; the largest client is disconnected", async () => {
  for (const instance of await startEngines()) {
    limit(instance, 64);
    const { engine } = instance;
    const most = Number(entry(instance.build, "memoryMax")()) / 4;
    const sessions: Session[] = [];
    const part = Buffer.alloc(mebibyte, "v");
    const greedy = announce(instance, "greedy", 64 * mebibyte, 0);
    for (let at = 0; at < 8; at++) greedy.feed(part);
    for (let at = 0; at < 10; at++) {
      const session = announce(instance, `k${at}`, 4 * mebibyte, 0);
      for (let sent = 0; sent < 3; sent++) session.feed(part);
      sessions.push(session);
      expect(engine.counters.stat(Stat.ClientMemory)).toBeLessThanOrEqual(most);
    }
    // The connection of the client that holds most closes with its next input, and none of that input is run as a
    // command.
    expect(greedy.feed(encode(["SET", "smuggled", "1"])).closed).toBe(true);
    const last = sessions[9] as Session;
    const end = Buffer.alloc(mebibyte + 2, "v");
    end.write("\r\n", mebibyte);
    expect(last.feed(end).raw()).toBe("+OK\r\n");
    expect(last.call("EXISTS", "smuggled")).toBe(0);
    for (const session of [greedy, ...sessions]) session.free();
    expect(engine.counters.stat(Stat.ClientMemory)).toBe(0);
    expect(sound(instance)).toBe(true);
  }
});

test("a primary's stream has priority over unfinished commands of clients", async () => {
  for (const instance of await startEngines()) {
    limit(instance, 64);
    const part = Buffer.alloc(mebibyte, "v");
    const filler = new Session(instance);
    for (let at = 0; at < 42; at++) filler.call("SET", `x${at}`, "v".repeat(mebibyte));
    const strangers = Array.from({ length: 3 }, (_, at) =>
      announce(instance, `k${at}`, 64 * mebibyte, 0),
    );
    for (let sent = 0; sent < 5; sent++) for (const each of strangers) each.feed(part);
    const primary = new Session(instance, { flags: ClientFlag.Primary });
    const length = 20 * mebibyte;
    primary.feed(encode(["SET", "from", "p".repeat(length)]));
    expect(primary.closed).toBe(false);
    expect(filler.call("STRLEN", "from")).toBe(length);
    expect(sound(instance)).toBe(true);
  }
});
