/** Lists with nodes of every size, compared with an array. */
import { describe, expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { asSent, limit, limits, listCommands, listKeys } from "../../../support/engine/lists.ts";
import { forAll, stepsOf } from "../../../support/run/property.ts";

/** An array with the same operations as the commands. */
class Model {
  readonly lists = new Map<string, string[]>();

  call(args: readonly string[]): Reply {
    const [name, key, ...rest] = args as [string, string, ...string[]];
    const list = this.lists.get(key);
    const reply = this.run(name, key, list ?? [], rest);
    for (const [each, items] of this.lists) if (items.length === 0) this.lists.delete(each);
    return reply;
  }

  private run(name: string, key: string, list: string[], rest: readonly string[]): Reply {
    const [a = "", b = "", c = ""] = rest;
    switch (name) {
      case "rpush":
      case "lpush":
        this.lists.set(key, list);
        for (const item of rest) name === "rpush" ? list.push(item) : list.unshift(item);
        return list.length;
      case "lpop":
        return a === "" ? (list.shift() ?? null) : this.some(list, Number(a), false);
      case "rpop":
        return a === "" ? (list.pop() ?? null) : this.some(list, Number(a), true);
      case "llen":
        return list.length;
      case "lindex":
        return list.at(Number(a)) ?? null;
      case "lrange":
        return this.range(list, Number(a), Number(b));
      case "ltrim":
        list.splice(0, list.length, ...this.range(list, Number(a), Number(b)));
        return "OK";
      case "lset": {
        if (list.length === 0) return { error: "ERR no such key" };
        const at = Number(a) < 0 ? Number(a) + list.length : Number(a);
        if (list[at] === undefined) return { error: "ERR index out of range" };
        list[at] = b;
        return "OK";
      }
      case "linsert": {
        if (list.length === 0) return 0;
        const at = list.indexOf(b);
        if (at < 0) return -1;
        list.splice(a === "after" ? at + 1 : at, 0, c);
        return list.length;
      }
      case "lrem":
        return this.remove(list, Number(a), b);
      case "lpos": {
        const found = list.flatMap((item, at) => (item === a ? [at] : []));
        const rank = Number(b);
        return rank < 0 ? found.toReversed().slice(-rank - 1) : found.slice(rank - 1);
      }
      default: {
        // lmove
        if (list.length === 0) return null;
        const item = (b === "left" ? list.shift() : list.pop()) as string;
        const target = this.lists.get(a) ?? [];
        this.lists.set(a, target);
        if (c === "left") target.unshift(item);
        else target.push(item);
        return item;
      }
    }
  }

  private some(list: string[], count: number, tail: boolean): Reply {
    if (list.length === 0) return null;
    if (!tail) return list.splice(0, count);
    return list.splice(Math.max(list.length - count, 0), count).toReversed();
  }

  private range(list: string[], start: number, end: number): string[] {
    const from = start < 0 ? Math.max(start + list.length, 0) : start;
    return list.slice(from, Math.max((end < 0 ? end + list.length : end) + 1, 0));
  }

  private remove(list: string[], count: number, item: string): number {
    let removed = 0;
    const most = count === 0 ? list.length : Math.abs(count);
    const step = count < 0 ? -1 : 1;
    for (let at = count < 0 ? list.length - 1 : 0; at >= 0 && at < list.length; at += step) {
      if (list[at] !== item || removed === most) continue;
      list.splice(at, 1);
      removed++;
      if (step > 0) at--;
    }
    return removed;
  }
}

for (const instance of await startEngines()) {
  const { name } = instance;
  const session = new Session(instance);

  describe(`lists (${name})`, () => {
    test("random commands match an array", async () => {
      for (const [fill, threshold] of limits) {
        limit(instance, fill, threshold);
        await forAll(1, stepsOf(listCommands, 1500), (commands) => {
          session.call("flushall");
          const model = new Model();
          for (const [step, command] of commands.entries()) {
            expect(session.call(...asSent(command)), `fill ${fill}`).toEqual(model.call(command));
            if (step % 50 === 0) expect(sound(instance)).toBe(true);
            if (step % 100 === 0) checkCopies(session, listKeys[step % listKeys.length]!);
          }
        });
      }
      limit(instance, -2);
      session.call("flushall");
      expect(sound(instance)).toBe(true);
    });
  });
}

/** Checks that copies and restored payloads have the same elements. */
function checkCopies(session: Session, key: string): void {
  const elements = session.call("lrange", key, 0, -1) as Reply[];
  if (elements.length === 0) return;
  const payload = Buffer.from(session.call("dump", key) as string, "latin1");
  expect(session.call("restore", "copy1", 0, payload, "replace")).toBe("OK");
  expect(session.call("copy", key, "copy2", "replace")).toBe(1);
  for (const copy of ["copy1", "copy2"]) {
    expect(session.call("lrange", copy, 0, -1)).toEqual(elements);
    expect(Buffer.from(session.call("dump", copy) as string, "latin1").equals(payload)).toBe(true);
  }
}
