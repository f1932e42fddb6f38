/** Nodes in the test's process, on a bus that the test controls. */
import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { sha1Hex } from "../../../../src/base/hashes/sha1.ts";
import { HEADER_BYTES } from "../../../../src/cluster/bus/layout.ts";
import {
  evalScriptsBytesMax,
  namedScriptsBytesMax,
  scriptRequestMsMax,
  setupBurstBytes,
  sharedScriptBytesMax,
} from "../../../../src/cluster/limits.ts";
import { SiteConfig } from "../../../../src/node/cluster/site-config.ts";
import { SiteSetup } from "../../../../src/node/cluster/site-setup.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

const directive = "notify-keyspace-events";

/** Three nodes, of which the first is the primary. */
class Rig {
  members = [];
  actions = [];
  nowMs = 0;
  linkCount = 0;

  constructor() {
    for (const id of [0, 1, 2]) this.start(id);
    this.members[0].queries.ownSlotCount = 1;
    for (const member of this.members) this.connect(member);
  }

  /** Starts a node with an empty memory, and without links. */
  start(id) {
    const node = wholeNode((action) => this.actions.push(action));
    node.clock.steadyMs = () => this.nowMs;
    const config = new SiteConfig(node);
    const queries = {
      currentEpoch: 1,
      ownSlotCount: 0,
      node: (other) => ({ slotCount: this.members[other].queries.ownSlotCount }),
    };
    const send = (targetId, payload) => {
      for (const other of this.members) {
        if (other === member || other.isCut || member.isCut || (targetId ?? other.id) !== other.id)
          continue;
        other.receivedBytes += HEADER_BYTES + payload.length;
        this.actions.push(() => other.setup.onMessage(id, payload));
      }
    };
    const setup = new SiteSetup(node, { config, queries, send });
    const member = {
      id,
      node,
      config,
      queries,
      setup,
      say: linkClient(node).say,
      isCut: true,
      receivedBytes: 0,
    };
    this.members[id] = member;
    return member;
  }

  connect(member) {
    this.pass();
    member.isCut = false;
    for (const { id } of this.members)
      if (id !== member.id) member.setup.onPing(++this.linkCount, id);
    this.pass();
  }

  pass(milliseconds = 0) {
    this.nowMs += milliseconds;
    for (const { setup } of this.members) setup.cron(this.nowMs);
    while (this.actions.length > 0) this.actions.shift()();
  }

  promote(member) {
    for (const { queries, isCut } of this.members) if (!isCut) queries.currentEpoch++;
    member.queries.ownSlotCount = 1;
    member.setup.onPromoted();
    this.pass();
  }

  events() {
    this.pass();
    return this.members.map(({ node }) => node.configuration.get(directive));
  }

  holders(text) {
    this.pass();
    return this.members.filter(({ node }) => node.scripts.findText(text)).map(({ id }) => id);
  }
}

function flush({ node, setup }) {
  node.scripts.flush();
  setup.onScriptsFlushed();
}

function share({ config }, version, value) {
  config.follow(
    JSON.stringify({
      version,
      settings: { [directive]: value },
      fallbacks: {},
      users: [],
      deletedUsers: [],
    }),
  );
}

test("scripts and events outlast a restart of each node, and idle nodes send nothing", () => {
  const rig = new Rig();
  const [primary] = rig.members;
  const readOnly = "#!lua flags=no-writes\nreturn redis.call('set', 'k', '\xff')";
  primary.node.scripts.define(readOnly, true);
  primary.say('EVAL "return 2" 0');
  primary.setup.onEventsSet("xE");
  rig.pass();
  for (const id of [0, 1, 2]) rig.connect(rig.start(id));
  expect(rig.events()).toEqual(["xE", "xE", "xE"]);
  for (const member of rig.members) {
    expect(member.node.scripts.luaBytes).toBe(0);
    expect(member.say(`EVALSHA ${sha1Hex("return 2")} 0`)).toBe(":2\r\n");
    expect(member.say(`EVALSHA ${sha1Hex(readOnly)} 0`)).toContain(
      "Write commands are not allowed",
    );
    member.receivedBytes = 0;
  }
  rig.members[2].setup.onPing(rig.linkCount, 0);
  rig.pass(3_600_000);
  expect(rig.members.map(({ receivedBytes }) => receivedBytes)).toEqual([0, 0, 0]);
});

test.each([true, false])(
  "a replaced primary undoes nothing (its successor flushes: %p)",
  (flushes) => {
    const rig = new Rig();
    const [old, next] = rig.members;
    old.isCut = true;
    for (const letters of ["gK", "lK", "xK"]) {
      flush(old);
      old.say('SCRIPT LOAD "return 1"');
      old.setup.onEventsSet(letters);
    }
    rig.promote(next);
    if (flushes) flush(next);
    next.say('SCRIPT LOAD "return 2"');
    next.setup.onEventsSet("");
    rig.connect(old);
    old.queries.ownSlotCount = 0;
    expect(rig.events()).toEqual(["", "", ""]);
    expect(rig.holders("return 1")).toEqual(flushes ? [] : [0, 1, 2]);
    expect(rig.holders("return 2")).toEqual([0, 1, 2]);
  },
);

test("a flush on a replica or on another shard leaves a primary its scripts", () => {
  const rig = new Rig();
  const [first, second] = rig.members;
  first.say('SCRIPT LOAD "return 1"');
  rig.pass();
  flush(second);
  expect(rig.holders("return 1")).toEqual([0, 2]);
  rig.promote(second);
  expect(rig.holders("return 1")).toEqual([0, 1, 2]);
  flush(second);
  expect(rig.holders("return 1")).toEqual([0]);
});

test("a value that is set through a node that has just started is the latest", () => {
  const rig = new Rig();
  for (const letters of ["gK", "lK"]) rig.members[0].setup.onEventsSet(letters);
  const fresh = rig.start(2);
  fresh.setup.onEventsSet("xE");
  rig.connect(fresh);
  expect(rig.events()).toEqual(["xE", "xE", "xE"]);
});

test("the later of CONFIG SET and the shared configuration wins, also on a node that was away", () => {
  const rig = new Rig();
  const [first, second, away] = rig.members;
  away.isCut = true;
  for (const member of [first, second]) share(member, "1.a", "gK");
  first.setup.onEventsSet("xE");
  rig.connect(away);
  for (const member of rig.members) share(member, "2.a", "gK");
  expect(rig.events()).toEqual(["xE", "xE", "xE"]);
  away.isCut = true;
  for (const member of [first, second]) share(member, "3.a", "lK");
  share(rig.start(1), "3.a", "lK");
  rig.connect(rig.members[1]);
  rig.connect(away);
  share(away, "3.a", "lK");
  expect(rig.events()).toEqual(["lK", "lK", "lK"]);
});

test("a value that was replaced node by node does not come back", () => {
  const rig = new Rig();
  rig.members[0].setup.onEventsSet("xE");
  rig.pass();
  for (const { say } of rig.members) say(`CONFIG SET ${directive} ""`);
  rig.connect(rig.start(2));
  expect(rig.events()).toEqual(["", "", ""]);
});

test("a flood of EVAL is bounded, and neither displaces nor delays the scripts in use", () => {
  const rig = new Rig();
  const [primary, replica] = rig.members;
  const textOf = (number) => `return ${number} --${"x".repeat(4000)}`;
  primary.say('EVAL "return 1" 0');
  primary.say(`EVALSHA ${sha1Hex("return 1")} 0`);
  rig.pass();
  replica.receivedBytes = 0;
  for (let number = 0; number <= 700; number++) {
    primary.node.scripts.define(textOf(number));
    rig.pass();
  }
  expect(replica.receivedBytes).toBeLessThan(setupBurstBytes);
  expect(replica.node.scripts.textBytes).toBeLessThan(evalScriptsBytesMax);
  expect(primary.node.scripts.count).toBe(501);
  primary.say('SCRIPT LOAD "return 2"');
  for (const text of ["return 1", "return 2"]) expect(rig.holders(text)).toEqual([0, 1, 2]);
  expect(rig.holders(textOf(700))).toEqual([0]);
  rig.pass(3_600_000);
  expect(rig.holders(textOf(700))).toEqual([0, 1, 2]);
});

test("loaded scripts beyond the limits stay on their primary, which warns", () => {
  const rig = new Rig();
  const [{ node }] = rig.members;
  const warnings = [];
  node.log.warning = (line) => warnings.push(line);
  const texts = Array.from({ length: 12 }, (_, at) => `--${at}`.padEnd(sharedScriptBytesMax));
  for (const text of [...texts, `${texts[0]} `]) node.scripts.define(text, true);
  rig.pass();
  rig.connect(rig.start(2));
  expect(rig.members[2].receivedBytes).toBeLessThan(namedScriptsBytesMax);
  expect(rig.holders(texts[11])).toEqual([0, 1, 2]);
  for (const text of [texts[0], `${texts[0]} `]) expect(rig.holders(text)).toEqual([0]);
  expect(warnings).toEqual([
    expect.stringContaining("latest 2048 KB"),
    expect.stringContaining("more than 256 KB"),
  ]);
});

test("a node catches up after a long script, and when its source fails", () => {
  const rig = new Rig();
  const [primary, busy] = rig.members;
  busy.node.scripts.current = {};
  primary.say('SCRIPT LOAD "return 1"');
  expect(rig.holders("return 1")).toEqual([0, 2]);
  busy.node.scripts.current = undefined;
  busy.setup.cron(0);
  rig.actions.push(() => {
    primary.isCut = true;
  });
  expect(rig.holders("return 1")).toEqual([0, 2]);
  rig.pass(scriptRequestMsMax);
  expect(rig.holders("return 1")).toEqual([0, 1, 2]);
  for (const text of ["", "null\n", '{"kind":"list"}\n'])
    expect(() => busy.setup.onMessage(2, latin1(text))).not.toThrow();
});
