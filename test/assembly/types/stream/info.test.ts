/** The times of consumers in XINFO. */
import { expect } from "bun:test";
import { setVersionBack } from "../../../support/engine/harness.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { fieldsOf, run, testStream } from "../../../support/engine/streams.ts";

testStream("a consumer is active when it gets a new or claimed entry", (session) => {
  const times = () =>
    (run(session, "XINFO CONSUMERS s g") as []).map((each) => {
      const { idle, inactive } = fieldsOf(each);
      return [idle, inactive];
    });
  run(session, "XGROUP CREATECONSUMER s g b");
  session.nowMs += 10;
  run(
    session,
    "XREADGROUP GROUP g a STREAMS s 0",
    "XREADGROUP GROUP g b COUNT 1 NOACK STREAMS s >",
  );
  expect(times()).toEqual([
    [0, 10],
    [0, -1],
  ]);
  run(session, "XCLAIM s g b 0 1");
  session.nowMs += 5;
  run(session, "XREADGROUP GROUP g a STREAMS s >");
  expect(times()).toEqual([
    [0, 0],
    [5, 5],
  ]);
  expect(String(run(session, "XINFO STREAM s FULL"))).toContain(
    `name,b,seen-time,${NOW + 10},active-time,${NOW + 10},pel-count,1`,
  );
});

testStream("with the version set back, XINFO has no field of Redis 8.8", (session) => {
  run(session, "XADD s IDMP p m * f v", "XNACK s g FAIL IDS 1 1");
  expect(String(run(session, "XINFO STREAM s FULL"))).toMatch(/pids-tracked.*nacked-count/);
  setVersionBack(session.instance);
  expect(run(session, "XINFO STREAM s")).toHaveLength(20);
  expect(String(run(session, "XINFO STREAM s FULL"))).not.toMatch(/idmp|ids-|nacked|active/);
});

testStream("BRIEF leaves out the fields of the first and the last entry", (session) => {
  expect(fieldsOf(run(session, "XINFO STREAM s brief"))).toEqual({
    ...fieldsOf(run(session, "XINFO STREAM s")),
    "first-entry": ["1-0", []],
    "last-entry": ["9-0", []],
  });
  run(session, "XTRIM s MAXLEN 0");
  expect(run(session, "XINFO STREAM s BRIEF")).toEqual(run(session, "XINFO STREAM s"));
  for (const options of ["BRIEF FULL", "FULL BRIEF", "BRIEF COUNT 1"])
    expect(run(session, `XINFO STREAM s ${options}`)).toHaveProperty("error");
});
