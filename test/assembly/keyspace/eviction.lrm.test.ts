/** The policies that evict the keys which were changed longest ago. */
import { expect } from "bun:test";
import { Stat } from "../../../assembly/abi.ts";
import { Gate, MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import { testEngines } from "../../support/engine/transcript.ts";

/** A command that creates `k`, some that leave it as it is, and one that changes it. */
const uses = [
  ["SET k 1", "GET k,TOUCH k,SETNX k 2,GETEX k,LPUSH k a", "INCR k"],
  ["SET k a", "STRLEN k,SET k b NX", "SET k b"],
  ["SET k a", "GETRANGE k 0 1", "APPEND k b"],
  ["SET k a", "BITCOUNT k", "SETBIT k 0 1"],
  ["SET k a", "PERSIST k,COPY k other", "EXPIRE k 1000"],
  ["RPUSH k a b", "LRANGE k 0 -1,SORT k ALPHA", "LPOP k"],
  ["HSET k f 1", "HGETALL k,HSETNX k f 2", "HSET k f 2"],
  ["SADD k a", "SMEMBERS k,SUNIONSTORE other k", "SADD k b"],
  ["ZADD k 1 a", "ZSCORE k a", "ZINCRBY k 1 a"],
  ["XADD k 1 f v", "XRANGE k - +", "XADD k 2 f v"],
] as const;

testEngines("with lrm, only a change resets the idle time", (session) => {
  session.engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysLrm);
  const call = (line: string) => session.call(...line.split(" "));
  for (const [create, reads, change] of uses) {
    call("FLUSHALL");
    call(create);
    session.nowMs += 50_000;
    for (const read of reads.split(",")) {
      call(read);
      expect(call("OBJECT IDLETIME k"), read).toBe(50);
    }
    call(change);
    expect(call("OBJECT IDLETIME k"), change).toBe(0);
  }
});

for (const policy of [MaxMemoryPolicy.AllKeysLrm, MaxMemoryPolicy.VolatileLrm]) {
  testEngines(`${MaxMemoryPolicy[policy]} evicts keys that are only read`, (session) => {
    const { engine } = session;
    const isVolatile = policy === MaxMemoryPolicy.VolatileLrm;
    const options = isVolatile ? ["EX", 100_000] : [];
    const group = (name: string) => Array.from({ length: 200 }, (_, index) => `{a}${name}${index}`);
    const set = (key: string) => session.call("SET", key, "v".repeat(500), ...options);
    engine.setSetting(Setting.MaxMemoryPolicy, policy);
    engine.setSetting(Setting.MaxMemorySamples, 10);
    session.call("SET", "{a}lasting", "v");
    for (const key of [...group("read"), ...group("changed")]) set(key);
    session.nowMs += 10_000;
    for (const key of group("changed")) set(key);
    session.nowMs += 10_000;
    session.call("MGET", ...group("read"));
    engine.setSetting(Setting.MaxMemory, engine.counters.stat(Stat.UsedMemory));
    engine.setSetting(Setting.Gates, Gate.MaxMemory);
    for (const key of group("new").slice(100)) expect(set(key)).toBe("OK");
    expect(session.call("EXISTS", ...group("changed"))).toBeGreaterThan(190);
    expect(session.call("EXISTS", ...group("read"))).toBeLessThan(115);
    if (isVolatile) expect(session.call("EXISTS", "{a}lasting")).toBe(1);
  });
}
