import { beforeAll, expect, test } from "bun:test";
import { Client, ClientFlag, Stat, Yield } from "../../../assembly/abi.ts";
import { Command, CommandFlag } from "../../../assembly/command-ids.ts";
import { Gate, Setting } from "../../../assembly/settings.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import {
  encode,
  type Reply,
  Session,
  setVersionBack,
  sound,
  startEngines,
} from "../../support/engine/harness.ts";
import { message } from "../../support/engine/transcript.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

/** The checks between parsing a command and running it. */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const okReply = "OK";
const queued = "QUEUED";

const misconf =
  "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. " +
  "Commands that may modify the data set are disabled, because this instance is configured to " +
  "report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). " +
  "Please check the Redis logs for details about the RDB error.";

interface GateCase {
  readonly gate: Gate;
  readonly error: string;
  /** Returns whether a command with these flags is refused. */
  readonly refuses: (flags: number, id: Command) => boolean;
}

const isWrite = (flags: number): boolean => (flags & CommandFlag.Write) !== 0;

const gateCases: readonly GateCase[] = [
  {
    gate: Gate.Loading,
    error: "LOADING Redis is loading the dataset in memory",
    refuses: (flags) => (flags & CommandFlag.Loading) === 0,
  },
  {
    gate: Gate.MasterDown,
    error: "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    refuses: (flags) => (flags & CommandFlag.Stale) === 0,
  },
  {
    gate: Gate.NoReplicas,
    error: "NOREPLICAS Not enough good replicas to write.",
    refuses: isWrite,
  },
  {
    gate: Gate.ReadOnlyReplica,
    error: "READONLY You can't write against a read only replica.",
    refuses: isWrite,
  },
  {
    gate: Gate.DiskError,
    error: misconf,
    refuses: (flags, id) => isWrite(flags) || id === Command.Ping,
  },
  {
    gate: Gate.AofError,
    error: "MISCONF Errors writing to the AOF file: No space left on device",
    refuses: (flags, id) => isWrite(flags) || id === Command.Ping,
  },
];

/**
 * Returns a call of each command with as many arguments as it needs, except for commands that start a transaction or
 * close the connection.
 */
function plainCalls(): { id: Command; flags: number; argv: string[] }[] {
  const skipped = new Set([Command.Multi, Command.Exec, Command.Discard, Command.Select]);
  return new CommandTable()
    .engineRows()
    .filter((row) => !skipped.has(row.stat) && row.subcommands.length === 0)
    .map((row) => ({
      id: row.stat,
      flags: row.flags,
      argv: [row.name, ...Array.from({ length: Math.abs(row.arity) - 1 }, () => "1")],
    }));
}

test("each gate refuses the same commands as Redis", async () => {
  for (const instance of await startEngines()) {
    for (const { gate, error, refuses } of gateCases) {
      for (const { id, flags, argv } of plainCalls()) {
        instance.engine.setSetting(Setting.Gates, gate);
        const session = new Session(instance);
        const got = message(session.call(...argv));
        expect({ gate, argv, refused: got === error }).toEqual({
          gate,
          argv,
          refused: refuses(flags, id),
        });
        const internal = new Session(instance, { flags: ClientFlag.Internal });
        expect(message(internal.call(...argv))).not.toBe(error);
        session.free();
        internal.free();
        instance.engine.setSetting(Setting.Gates, 0);
      }
    }
  }
});

test("a gate that closes between MULTI and EXEC aborts EXEC with its own text", async () => {
  for (const instance of await startEngines()) {
    for (const { gate, error } of gateCases) {
      const session = new Session(instance);
      session.call("MULTI");
      expect(session.call("SET", "k", "v")).toBe(queued);
      instance.engine.setSetting(Setting.Gates, gate);
      expect({ gate, text: message(session.call("EXEC")) }).toEqual({
        gate,
        text: `EXECABORT Transaction discarded because of: ${error}`,
      });
      instance.engine.setSetting(Setting.Gates, 0);
      expect(session.call("GET", "k")).toBe(null);
      expect(message(session.call("EXEC"))).toBe("ERR EXEC without MULTI");
      // The same while commands are queued: the command is refused, and EXEC aborts the transaction.
      session.call("MULTI");
      instance.engine.setSetting(Setting.Gates, gate);
      expect(message(session.call("SET", "k", "v"))).toBe(error);
      instance.engine.setSetting(Setting.Gates, 0);
      expect(message(session.call("EXEC"))).toBe(
        "EXECABORT Transaction discarded because of previous errors.",
      );
      session.free();
    }
  }
});

test("maxmemory refuses commands that may need memory, also when they are queued", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    session.call("SET", "k", "v");
    session.call("MULTI");
    session.call("GET", "k");
    engine.setSetting(Setting.MaxMemory, 1000);
    engine.setSetting(Setting.Gates, Gate.MaxMemory);
    const oom = "OOM command not allowed when used memory > 'maxmemory'.";
    expect(session.call("GET", "k")).toBe("QUEUED");
    expect(message(session.call("SET", "k", "w"))).toBe(oom);
    setVersionBack(instance);
    expect(message(session.call("GET", "k"))).toBe(oom);
    expect(session.call("DISCARD")).toBe(okReply);
    expect(message(session.call("SET", "k", "w"))).toBe(oom);
    expect(session.call("GET", "k")).toBe("v");
    expect(session.call("EXPIRE", "k", "100")).toBe(1);
    expect(session.call("DEL", "k")).toBe(1);
    engine.setSetting(Setting.MaxMemory, 1e9);
    expect(session.call("SET", "k", "w")).toBe(okReply);
    session.free();
  }
});

test("clients are refused without authentication, in subscribed mode and as replicas", async () => {
  for (const instance of await startEngines()) {
    for (const { id, flags, argv } of plainCalls()) {
      const needsAuth = new Session(instance, { flags: ClientFlag.NeedsAuth });
      const refused = message(needsAuth.call(...argv)) === "NOAUTH Authentication required.";
      expect({ argv, refused }).toEqual({ argv, refused: (flags & CommandFlag.NoAuth) === 0 });
      needsAuth.free();

      const subscribed = new Session(instance, { flags: ClientFlag.Subscribed });
      const name = (argv[0] as string).toLowerCase();
      const text = `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`;
      expect({ argv, text: message(subscribed.call(...argv)) === text }).toEqual({
        argv,
        text: (flags & CommandFlag.Subscriber) === 0,
      });
      if (id === Command.Get) {
        instance.engine.setClientWord(subscribed.handle, Client.Protocol, 3);
        expect(subscribed.call(...argv)).toBe(null);
      }
      subscribed.free();

      const replica = new Session(instance, { flags: ClientFlag.Replica });
      const touches = CommandFlag.Write | CommandFlag.ReadOnly | CommandFlag.MayReplicate;
      const barred =
        message(replica.call(...argv)) === "ERR Replica can't interact with the keyspace";
      expect({ argv, barred }).toEqual({ argv, barred: (flags & touches) !== 0 });
      replica.free();
    }
  }
});

test("a paused command runs exactly once when the pause ends", async () => {
  const big = "v".repeat(90_000);
  const requests: { name: string; bytes: Buffer; cuts?: number[]; end: [string, Reply] }[] = [
    { name: "in the region", bytes: encode(["APPEND", "k", "x"]), end: ["k", "x"] },
    { name: "cut", bytes: encode(["APPEND", "k", "x"]), cuts: [10, 17], end: ["k", "x"] },
    { name: "inline", bytes: Buffer.from('APPEND "k" "\\x41"\r\n'), end: ["k", "A"] },
    {
      name: "inline cut",
      bytes: Buffer.from('APPEND k "\\x41\\\\x41"\r\n'),
      cuts: [5],
      end: ["k", "A\\x41"],
    },
    {
      name: "large",
      bytes: encode(["MSET", "a", "1", "k", big]),
      cuts: [50, 40_000, 80_000],
      end: ["k", big],
    },
  ];
  for (const instance of await startEngines()) {
    const { engine } = instance;
    for (const gate of [Gate.PauseWrites, Gate.PauseAll]) {
      for (const { name, bytes, cuts, end } of requests) {
        for (const tail of [
          Buffer.alloc(0),
          encode(["APPEND", "tail", "t"]),
          Buffer.from("*1\r\n$4"),
        ]) {
          const session = new Session(instance);
          engine.setSetting(Setting.Gates, gate);
          session.feed(Buffer.concat([bytes, tail]), cuts ?? []);
          expect({ name, parked: session.parkedOn }).toEqual({ name, parked: Yield.Paused });
          // Still paused: resuming parks the client again.
          session.resume();
          expect(session.parkedOn).toBe(Yield.Paused);
          engine.setSetting(Setting.Gates, 0);
          const other = new Session(instance);
          other.feed(encode(["SET", "other", "1"]));
          other.feed(encode(["SET", "other", big]).subarray(0, 50_000));
          expect(session.raw()).toBe("");
          const calls = engine.counters.stat(Stat.Commands);
          session.resume();
          expect(session.parkedOn).toBe(undefined);
          expect(engine.counters.stat(Stat.Commands) - calls).toBe(tail.length > 10 ? 2 : 1);
          other.free();
          const check = new Session(instance);
          expect(check.call("GET", end[0]) === end[1]).toBe(true);
          expect(check.call("GET", "tail")).toBe(tail.length > 10 ? "t" : null);
          check.call("FLUSHALL");
          check.free();
          session.free();
        }
      }
    }
    expect(engine.counters.stat(Stat.ClientMemory)).toBe(0);
    expect(sound(instance)).toBe(true);
  }
});

test("pauses do not affect reads (for WRITE), replicas and the primary; EXEC waits as a whole", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    session.call("MULTI");
    session.call("SET", "a", "1");
    engine.setSetting(Setting.Gates, Gate.PauseWrites);
    expect(new Session(instance).call("GET", "a")).toBe(null);
    const primary = new Session(instance, { flags: ClientFlag.Primary });
    primary.feed(encode(["SET", "p", "1"]));
    expect(primary.parkedOn).toBe(undefined);
    expect(session.feed(encode(["EXEC"])).parkedOn).toBe(Yield.Paused);
    engine.setSetting(Setting.Gates, 0);
    expect(session.resume().raw()).toBe("*1\r\n+OK\r\n");
    engine.setSetting(Setting.Gates, Gate.PauseAll);
    expect(new Session(instance).feed(encode(["GET", "a"])).parkedOn).toBe(Yield.Paused);
    const replica = new Session(instance, { flags: ClientFlag.Replica });
    expect(replica.feed(encode(["PING"])).parkedOn).toBe(undefined);
    engine.setSetting(Setting.Gates, 0);
  }
});
