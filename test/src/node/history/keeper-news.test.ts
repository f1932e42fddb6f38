import { expect, test } from "bun:test";
import { toByteText } from "../../../../src/base/bytes/bytes.ts";
import {
  keeperAbsentMs,
  keeperEventsMax,
  keeperPassingMs,
  keeperTextBytesMax,
} from "../../../../src/base/limits.ts";
import { EventLog } from "../../../../src/node/history/event-log.ts";
import { KeeperNews } from "../../../../src/node/history/keeper-news.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { steppedClock } from "../../../support/servers/history.ts";
import { startServer } from "../../../support/servers/server.ts";

function setUp() {
  const clock = steppedClock();
  const log = new EventLog(clock);
  const lines = () =>
    log
      .list()
      .events.map(({ kind, outlook }) => (outlook ? `${outlook.state} ${outlook.text}` : kind))
      .reverse();
  return { clock, log, lines, news: new KeeperNews(clock, log) };
}

test("the keeper is absent when its box has been silent, until that speaks again", () => {
  const { clock, news, lines } = setUp();
  const pass = (milliseconds: number) => {
    clock.now += milliseconds;
    news.cron(clock.now);
    return news.latest?.state;
  };
  expect(pass(keeperAbsentMs)).toBeUndefined();
  for (let round = 0; round < 3; round++) {
    news.tell("healthy", "3 boxes");
    expect(pass(keeperAbsentMs - 1)).toBe("healthy");
  }
  expect([pass(1), pass(1)]).toEqual(["absent", "absent"]);
  news.tell("healthy", "3 boxes");
  expect(lines()).toEqual(["start", "healthy 3 boxes", "absent ", "healthy 3 boxes"]);
});

test("a new count updates the event, and another address makes a new one", () => {
  const { clock, news, lines } = setUp();
  for (const text of ["10.0.0.2 for 3 s", "10.0.0.2 for 12 s", "10.0.0.3 for 1 s"]) {
    clock.now += keeperPassingMs;
    news.tell("waiting", text);
  }
  expect(lines()).toEqual(["start", "waiting 10.0.0.2 for 12 s", "waiting 10.0.0.3 for 1 s"]);
});

test("a short wait leaves no event", () => {
  const { clock, news, lines } = setUp();
  news.tell("forming", "a starts");
  news.tell("healthy", "nothing to do");
  for (const text of ["a loads", "a synchronizes"]) {
    news.tell("waiting", text);
    clock.now += keeperPassingMs - 1;
  }
  expect(lines()).toEqual(["start", "healthy nothing to do", "waiting a synchronizes"]);
  news.tell("healthy", "nothing to do");
  expect(lines()).toEqual(["start", "healthy nothing to do"]);
});

test("a step is one event, from its announcement to its start", () => {
  const { news, lines } = setUp();
  for (const when of ["next, after 5 s without a change", "next", "now"])
    news.tell("working", `${when}: restart a`);
  news.tell("working", "next: restart b");
  expect(lines()).toEqual(["start", "working now: restart a", "working next: restart b"]);
});

test("a restless keeper pushes no other event out", () => {
  const { news, log, lines } = setUp();
  log.add("failure", "a");
  for (let step = 0; step < 500; step++) news.tell("working", `step${step}`);
  expect(lines()).toHaveLength(2 + keeperEventsMax);
  expect([lines()[1], lines().at(-1)]).toEqual(["failure", "working step499"]);
});

test("a long text is cut, also within a character", () => {
  const { news, lines } = setUp();
  news.tell("working", toByteText(`a${"ü".repeat(keeperTextBytesMax)}`));
  expect(lines()[1]).toBe(`working a${"ü".repeat(keeperTextBytesMax / 2 - 1)}_`);
});

test("INFO shows the directive on a node that no box has told anything", () => {
  const { say } = linkClient(wholeNode());
  expect(say("INFO cluster")).not.toContain("keeper");
  say("CONFIG SET cluster-keeper-paused yes");
  expect(say("INFO cluster")).toContain(
    "cluster_keeper_paused:1\r\ncluster_keeper_state:absent\r\ncluster_keeper_next:\r\n",
  );
});

test("CLUSTER KEEPER reaches INFO as one line, and stays out of the slow log", async () => {
  const server = await startServer({
    args: ["--cluster-enabled", "yes", "--slowlog-log-slower-than", "0"],
  });
  try {
    const client = await server.connect();
    const tell = (...words: string[]) => client.rawCall("CLUSTER", "KEEPER", ...words);
    for (const state of ["absent", "well", ""])
      expect(await tell(state, "text")).toBe("-ERR syntax error\r\n");
    expect(await client.rawCall("INFO", "cluster")).not.toContain("keeper");
    expect(await tell("Waiting", "for b:7000\r\nrole=x")).toBe("+OK\r\n");
    expect(await client.rawCall("INFO", "cluster")).toContain(
      "cluster_keeper_paused:0\r\ncluster_keeper_state:waiting\r\ncluster_keeper_next:for b%3A7000__role%3Dx\r\n",
    );
    expect(await client.rawCall("SLOWLOG", "GET", "-1")).not.toContain("KEEPER");
  } finally {
    await server.stop();
  }
});
