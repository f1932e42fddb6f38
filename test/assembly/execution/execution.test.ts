/** From a client's input to its replies: how commands end, and how the host interrupts and resumes clients. */
import { beforeAll, expect, test } from "bun:test";
import { ClientFlag, CommandStat, Stat, Yield } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { Setting } from "../../../assembly/settings.ts";
import { encode, type Host, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const okReply = "OK";
function parkingHost(): Host {
  return (argv) => (argv[0] === "WAIT" ? "park" : "+PONG\r\n");
}

test("a primary and clients with REPLY OFF or SKIP get no replies, also for transactions", async () => {
  const run = encode(["SET", "a", "1"]);
  const transaction = Buffer.concat([
    encode(["MULTI"]),
    encode(["INCR", "a"]),
    encode(["PING"]),
    encode(["GET", "a"]),
    encode(["EXEC"]),
  ]);
  for (const instance of await startEngines()) {
    for (const flags of [ClientFlag.Primary, ClientFlag.ReplyOff]) {
      const session = new Session(instance, { flags });
      const all = Buffer.concat([
        run,
        transaction,
        encode(["NOSUCH"]),
        encode(["GET"]),
        encode(["EXEC"]),
      ]);
      // The host must know which commands of a primary's stream have failed.
      const errors = session
        .feed(all)
        .raw()
        .replaceAll(/^-ERR (\w+ \w+).*\r\n/gm, "$1;");
      const heard = "unknown command;wrong number;EXEC without;";
      expect(errors).toBe(flags === ClientFlag.Primary ? heard : "");
      expect(session.feed(encode(["PING"])).raw()).toBe("");
      session.free();
    }
    expect(new Session(instance).call("GET", "a")).toBe("2");
    // CLIENT REPLY SKIP: the host suppresses its own reply, and the engine the one of the next command.
    const host: Host = (argv, session) => {
      if (argv[0] !== "CLIENT") return "+PONG\r\n";
      session.setFlag(ClientFlag.ReplySkipNext, true);
      return "";
    };
    const skip = encode(["CLIENT", "REPLY", "SKIP"]);
    const session = new Session(instance, { host });
    expect(session.feed(Buffer.concat([skip, run, encode(["PING"])])).raw()).toBe("+PONG\r\n");
    expect(session.feed(Buffer.concat([skip, encode(["PING"]), run])).raw()).toBe("+OK\r\n");
    expect(session.feed(encode(["MULTI"])).raw()).toBe("+OK\r\n");
    expect(session.feed(encode(["INCR", "a"])).raw()).toBe("+QUEUED\r\n");
    expect(session.feed(encode(["INCR", "a"])).raw()).toBe("+QUEUED\r\n");
    session.setFlag(ClientFlag.ReplySkip, true);
    expect(session.feed(Buffer.concat([encode(["EXEC"]), encode(["GET", "a"])])).raw()).toBe(
      "$1\r\n3\r\n",
    );
  }
});

test("Closing ends the connection after the current command, or after the whole EXEC", async () => {
  for (const instance of await startEngines()) {
    instance.engine.setSetting(Setting.Journal, 1);
    const host: Host = (argv, session) => {
      if (argv[0] === "LOLWUT") session.setFlag(ClientFlag.Closing, true);
      return "+PONG\r\n";
    };
    const session = new Session(instance, { host });
    session.feed(Buffer.concat([encode(["LOLWUT"]), encode(["SET", "never", "1"])]));
    expect(session.closed).toBe(true);
    expect(session.raw()).toBe("+PONG\r\n");
    session.free();

    const exec = new Session(instance, { host });
    exec.feed(
      Buffer.concat([
        encode(["MULTI"]),
        encode(["SET", "a", "1"]),
        encode(["LOLWUT"]),
        encode(["SET", "b", "1"]),
        encode(["EXEC"]),
        encode(["SET", "never", "1"]),
      ]),
    );
    expect(exec.closed).toBe(true);
    expect(exec.raw()).toEndWith("*3\r\n+OK\r\n+PONG\r\n+OK\r\n");
    expect(exec.journalText()).toEndWith("*1\r\n$4\r\nEXEC\r\n");
    exec.free();
    const other = new Session(instance);
    // No other client runs the rest of the closed client's input.
    expect(other.feed(encode(["EXISTS", "never"])).raw()).toBe(":0\r\n");
    other.free();
    expect(sound(instance)).toBe(true);
  }
});

test("a client that disconnects inside EXEC leaves no open transaction in the journal", async () => {
  for (const instance of await startEngines()) {
    instance.engine.setSetting(Setting.Journal, 1);
    const session = new Session(instance, { host: () => "close" });
    session.feed(
      Buffer.concat([
        ...[["MULTI"], ["SET", "a", "1"], ["SET", "b", "1"], ["LOLWUT"], ["EXEC"]].map(encode),
        encode(["SET", "never", "1"]),
      ]),
    );
    session.free();
    const other = new Session(instance);
    expect(other.call("SET", "c", "1")).toBe(okReply);
    const text = other.journalText();
    expect(text.split("MULTI").length).toBe(2);
    expect(text.indexOf("EXEC")).toBeGreaterThan(text.indexOf("MULTI"));
    expect(text.indexOf("EXEC")).toBeLessThan(text.lastIndexOf("SET"));
    expect(other.call("GET", "never")).toBe(null);
  }
});

test("a client that is parked in the middle of its input continues at the same position", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const big = "v".repeat(100_000);
    const tails: Buffer[] = [
      Buffer.concat([encode(["SET", "b", "2"]), encode(["GET", "b"])]),
      Buffer.from("SET b 2\r\nGET b\r\n"),
      encode(["SET", "b", "2"]).subarray(0, 12),
      Buffer.alloc(0),
    ];
    for (const [index, tail] of tails.entries()) {
      for (const before of [0, 1, 9]) {
        const first = new Session(instance, { host: parkingHost() });
        const bytes = Buffer.concat([encode(["SET", "a", "1"]), encode(["WAIT", "0", "0"]), tail]);
        first.feed(bytes, before === 0 ? [] : [before]);
        expect(first.parkedOn).toBe(Yield.Host);
        expect(first.raw()).toBe("+OK\r\n");
        const calls = engine.counters.commandStat(Command.Wait, CommandStat.Calls);
        const commands = engine.counters.stat(Stat.Commands);
        // Input of other clients: complete, incomplete, closing with input left, large, in a transaction, and also
        // parked.
        const others = [
          encode(["SET", "x", "1"]),
          encode(["SET", "x", "1"]).subarray(0, 15),
          Buffer.concat([Buffer.from("*1\r\n$x\r\n"), encode(["SET", "never", "1"])]),
          encode(["SET", "x", big]).subarray(0, 60_000),
          Buffer.concat([encode(["MULTI"]), encode(["SET", "y", "1"])]),
          Buffer.concat([encode(["WAIT", "0", "0"]), encode(["SET", "z", "1"])]),
        ].map((input) => new Session(instance, { host: parkingHost() }).feed(input));
        engine.replies.append(Buffer.from(":0\r\n"));
        first.resume();
        expect(engine.counters.commandStat(Command.Wait, CommandStat.Calls)).toBe(calls + 1);
        expect(engine.counters.stat(Stat.Commands)).toBeGreaterThan(commands);
        if (index === 2)
          first.feed(encode(["SET", "b", "2"]).subarray(12)).feed(encode(["GET", "b"]));
        if (index === 3) first.feed(encode(["SET", "b", "2"])).feed(encode(["GET", "b"]));
        expect(first.raw()).toBe(":0\r\n+OK\r\n$1\r\n2\r\n");
        first.free();
        for (const other of others) other.free();
        const check = new Session(instance);
        expect(check.call("EXISTS", "never")).toBe(0);
        expect(check.call("FLUSHALL")).toBe(okReply);
        check.free();
      }
    }
    expect(engine.counters.stat(Stat.ClientMemory)).toBe(0);
    expect(sound(instance)).toBe(true);
  }
});

test("a delayed reply to a client with REPLY OFF is dropped", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance, { host: parkingHost(), flags: ClientFlag.ReplyOff });
    session.feed(Buffer.concat([encode(["WAIT", "0", "0"]), encode(["SET", "a", "1"])]));
    new Session(instance).call("SET", "b", "1");
    instance.engine.replies.append(Buffer.from(":0\r\n"));
    expect(session.resume().raw()).toBe("");
    expect(new Session(instance).call("GET", "a")).toBe("1");
  }
});

test("a huge pipeline is executed in order, in pieces of limited size", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    session.call("SET", "k", "v".repeat(2_000));
    const many = Buffer.concat(
      Array.from({ length: 4_000 }, (_, index) =>
        Buffer.concat([
          encode(["GET", "k"]),
          encode(["INCR", "n"]),
          ...(index % 100 === 0 ? [encode(["PING"])] : []),
        ]),
      ),
    );
    session.feed(many);
    const pieces = session.output.map((piece) => piece.length);
    expect(Math.max(...pieces)).toBeLessThan(600_000);
    expect(pieces.length).toBeGreaterThan(10);
    const replies = session.replies().filter((reply) => typeof reply === "number");
    expect(replies).toEqual(Array.from({ length: 4_000 }, (_, index) => index + 1));
  }
});

test("refused and queued commands are never counted as calls", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const stat = (id: Command, what: CommandStat): number => engine.counters.commandStat(id, what);
    const session = new Session(instance);
    for (const argv of [["GET"], ["MULTI"], ["SET", "a", "1"], ["GET"], ["DISCARD"]])
      session.call(...argv);
    expect(stat(Command.Get, CommandStat.Calls)).toBe(0);
    expect(stat(Command.Get, CommandStat.Rejected)).toBe(2);
    expect(stat(Command.Set, CommandStat.Calls)).toBe(0);
    for (const argv of [["MULTI"], ["SET", "a", "x"], ["INCR", "a"], ["EXEC"]])
      session.call(...argv);
    expect(stat(Command.Set, CommandStat.Calls)).toBe(1);
    expect(stat(Command.Incr, CommandStat.Calls)).toBe(1);
    expect(stat(Command.Incr, CommandStat.Failed)).toBe(1);
    expect(stat(Command.Exec, CommandStat.Calls)).toBe(1);
    expect(engine.counters.stat(Stat.Commands)).toBe(6);
  }
});

test("the host can add a command to the journal without a reply to the client", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    engine.setSetting(Setting.Journal, 1);
    const host: Host = (_, session) => {
      session.engine.journal.append(0, encode(["PUBLISH", "c", "m"]));
      return "+PONG\r\n";
    };
    const session = new Session(instance, { host });
    session.feed(Buffer.concat([encode(["SET", "a", "1"]), encode(["LOLWUT"])]));
    expect(session.raw()).toBe("+OK\r\n+PONG\r\n");
    expect(session.journalText()).toEndWith(encode(["PUBLISH", "c", "m"]).toString());
    const commands = [["MULTI"], ["LOLWUT"], ["SET", "a", "1"], ["EXEC"]].map(encode);
    session.feed(Buffer.concat(commands)).raw();
    const text = session.journalText();
    expect(text).toStartWith("*1\r\n$5\r\nMULTI\r\n");
    expect(text).toEndWith("*1\r\n$4\r\nEXEC\r\n");
  }
});
