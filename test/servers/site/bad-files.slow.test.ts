/** A site of real boxes serves no files that it knows to be bad. `simulator/operator/bad-files.ts` has the variants. */
import { expect, test } from "bun:test";
import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { advised } from "../../support/health/remedies.ts";
import { follow } from "../../support/site/advice.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { folderOf } from "./faults.ts";
import { untilStatus } from "./scenarios.ts";

const logFolder = (box) => join(folderOf(box.nodes[0]), "appendonlydir");

function lastLog(box) {
  const names = readdirSync(logFolder(box)).filter((name) => name.endsWith(".incr.aof"));
  return join(logFolder(box), names.sort().at(-1));
}

async function foundOnFirst(site) {
  const [first] = site.boxes;
  for (const box of site.boxes) box.args = box.args.with(1, first.name);
  first.start();
  await untilStatus(first, /run atoll found/);
  await first.must("found");
  await untilStatus(first, /^healthy/m);
  await first.nodes[0].must("SET", "order", "pays-1000");
}

async function expectRefusal(box, pattern) {
  box.start();
  const [status] = await untilStatus(box, pattern);
  expect(String(await box.nodes[0].must("GET", "order").catch(String))).toContain("CLUSTERDOWN");
  return status;
}

test(
  "one box carries on after stray bytes, and stays down after a changed value or a lost folder",
  async () => {
    await using site = await TestSite.create({ boxes: 1 });
    const [box] = site.boxes;
    await foundOnFirst(site);
    const [node] = box.nodes;

    for (const bytes of ["*3\r\n$3\r\nSET\r\n$5\r\nor", "no command\n"]) {
      await box.must("down");
      appendFileSync(lastLog(box), bytes);
      box.start();
      await untilStatus(box, /^healthy/m);
      expect(await node.must("GET", "order")).toBe("pays-1000");
    }

    await box.kill();
    const text = readFileSync(lastLog(box), "latin1");
    writeFileSync(lastLog(box), text.replace("pays-1000", "pays-9000"), "latin1");
    await expectRefusal(box, /^down.*atoll recover/m);
    const [, start, end] = /checksum between the offsets (\d+) and (\d+), so keys may/.exec(
      await box.must("recover", "--yes"),
    );
    expect(text.slice(start, end)).toContain("pays-1000");

    await box.kill();
    rmSync(folderOf(node), { recursive: true });
    const status = await expectRefusal(box, /^down.*started without the files.*/m);
    const [command] = advised("recover-empty", status);
    expect(await follow(box, command, "--yes")).toContain("All keys of the site");
    expect(await node.must("SET", "order", "new")).toBe("OK");
  },
  SITE_TIMEOUT_MS,
);

test(
  "the first of two asynchronous boxes waits for the second, across restarts, or for the operator",
  async () => {
    await using site = await TestSite.create({ boxes: 2, isAsynchronous: true });
    const [first, second] = site.boxes;
    await foundOnFirst(site);
    const loseLog = async () => {
      await untilStatus(first, /this box.*\n +\d+ +primary.*1 replica \| healthy.*^healthy/ms);
      await first.nodes[0].mustAll([
        ["SET", "order", "pays-1000"],
        ["WAITAOF", 1, 1, 0],
      ]);
      await Promise.all([first.kill(), second.kill()]);
      rmSync(logFolder(first), { recursive: true });
      return expectRefusal(first, /^down.*has lost data from its files.*/m);
    };
    second.start();

    await loseLog();
    await first.kill();
    await expectRefusal(first, /^down.*has lost data from its files/m);
    second.start();
    await untilStatus(first, /^healthy/m);
    expect(await first.nodes[0].must("GET", "order")).toBe("pays-1000");

    const [command] = advised("recover-files", await loseLog());
    const { text } = await first.run(...command.split(" ").slice(1), "--yes");
    expect(text).toContain("The append-only file is missing, so keys may be missing");
    await untilStatus(first, /^at risk/m);
    expect(await first.nodes[0].must("GET", "order")).toBeNull();
  },
  SITE_TIMEOUT_MS,
);
