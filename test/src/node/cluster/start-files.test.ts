/** What a node of a site notes about its files, from one start to the next. */
import { expect, test } from "bun:test";
import { StartFiles } from "../../../../src/node/cluster/start-files.ts";
import { recordVariables } from "../../../../src/persistence/file-record.ts";

const stamp = (bytes) => ({ bytes, modifiedMs: 100 });

/** A machine whose node has stopped in order. `variables` is what its nodes.conf has. */
class Machine {
  variables = { stoppedWith: ",bb,1000", stoppedFiles: "100,100,90:100,50:100,500:100" };
  aof = { digest: "bb", modifiedMs: 100 };
  folder = { modifiedMs: 100, changedMs: 100, files: [90, 50, 500].map(stamp) };
  queries = { isPrimary: true, isReturning: true, config: () => ({}) };
  kept = 0;
  files: StartFiles;

  /** Goes as far as the load. */
  start() {
    const node = {
      configuration: { get: (name) => name === "appendonly" },
      log: { warning: () => undefined },
      engine: {},
      clock: { nowMs: () => 2000 },
    };
    const files = {
      describe: (kind) => (kind === "aof" ? this.aof : undefined),
      modifiedMs: () => this.aof?.modifiedMs,
      describeFolder: () => this.folder,
      keep: () => this.kept++,
    };
    const { queries, variables } = this;
    const modules = { files, queries, isInSite: true, save: () => this.save() };
    this.files = new StartFiles(node, { nodes: [], fileVariables: variables }, modules);
    return this.files.inspect().kind;
  }

  save() {
    this.variables = recordVariables(this.files.record);
  }

  stop() {
    this.files.onStopped();
    this.save();
  }

  cutLog() {
    this.aof = { digest: "cc", modifiedMs: 100 };
    this.folder.files[2] = stamp(20);
  }
}

test("a stop during the load keeps the record of the stop before", () => {
  const machine = new Machine();
  machine.aof.digest = "cc";
  machine.folder.modifiedMs = 1500;
  machine.start();
  machine.stop();
  expect(machine.start()).toBe("restoredLog");
});

test.each(["is cut", "is missing"])(
  "a crash after the repair of a log that %s is no restore",
  (loss) => {
    const machine = new Machine();
    if (loss === "is cut") machine.cutLog();
    else machine.aof = undefined;
    machine.start();
    machine.aof = { digest: "dd", modifiedMs: 3000 };
    machine.folder.modifiedMs = 3000;
    expect(machine.start()).toBe(loss === "is cut" ? "behind" : "changed");
  },
);

test.each([
  ["loss", "stop", "behind", "whole"],
  ["loss", "crash", "behind", "recent"],
  ["crash", "stop", "behind", "whole"],
])("after a %s, a %s ends the doubt only if the node has served", (first, second, ...kinds) => {
  const found = [false, true].map((hasServed) => {
    const machine = new Machine();
    if (first === "loss") machine.cutLog();
    else machine.variables = {};
    machine.start();
    machine.files.onLoaded();
    machine.queries.isReturning = !hasServed;
    if (hasServed) machine.files.endDoubt();
    if (second === "stop") machine.stop();
    return machine.start();
  });
  expect(found).toEqual(kinds);
});

test.each([
  [true, 1],
  [false, 0],
])("files that can be continued are kept only for a copy of all data: %p", (isCopy, kept) => {
  const machine = new Machine();
  machine.variables = {};
  machine.queries.isPrimary = false;
  machine.start();
  machine.files.judge({ exactPoint: { replid: "e", offset: 1, ancestors: [] } });
  machine.files.onLoaded();
  expect(machine.kept).toBe(0);
  machine.files.onSynchronizing(isCopy);
  expect(machine.kept).toBe(kept);
});
