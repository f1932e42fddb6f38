/** Control characters from other users do not reach a terminal, and stay as they are in pipes. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { visible, visibleText } from "../../../src/terminal/visible.ts";
import { runAtollClient, runOnTerminal } from "../../support/clients/clients.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";

const title = "\x1b]0;title\x07";
const shown = "\\x1b]0;title\\x07";

test("controls become escapes; text, tabs and line ends stay", () => {
  expect(visibleText("售罄 é\u00a0😀\t\r\n\n")).toBe("售罄 é\u00a0😀\t\r\n\n");
  expect(visibleText("a\rb\0\b\x7f\u009b")).toBe("a\\x0db\\x00\\x08\\x7f\\x9b");
  expect(visible("\x9b\xe9\x1b")).toBe("\\x9b\xe9\\x1b");
  expect(visibleText("\u2028\u202e")).toBe("\u2028\u202e");
  // An overlong form of U+009B is no character.
  expect(visible("\xe0\x82\x9b")).toBe("\xe0\\x82\\x9b");
});

let cluster: TestCluster;
let node: ClusterMember;
beforeAll(async () => {
  cluster = await TestCluster.start({ kinds: ["atoll"] });
  await cluster.form(1);
  node = cluster.member(0);
  await node.must("SET", "key", `${title}\x7f`);
}, 120_000);
afterAll(() => cluster.stop());

async function expectShown(args: string[], tool = "cli"): Promise<void> {
  const { output } = await runOnTerminal(args, tool);
  expect(output).toContain(shown);
  expect(output).not.toContain("\x07");
}

test("cluster call", async () => {
  const args = ["--cluster", "call", node.address, "get", "key"];
  await expectShown(args);
  expect((await runAtollClient(args)).output).toContain(title);
});

test("statuses and errors in the client; --json stays JSON, and --raw stays raw", async () => {
  const get = ["-p", String(node.port)];
  for (const kind of ["ok", "err"]) {
    const script = [...get, "eval", `return {${kind}=redis.call('get','key')}`, "1", "key"];
    await expectShown(script);
    await expectShown(["-e", ...script]);
  }
  const json = await runOnTerminal([...get, "--json", "get", "key"]);
  expect([json.output.includes("\x7f"), JSON.parse(json.output)]).toEqual([false, `${title}\x7f`]);
  expect((await runOnTerminal([...get, "--raw", "get", "key"])).output).toContain(title);
});

test("cluster import, whose errors come from the source", async () => {
  const socket = { data: (peer: Bun.Socket) => void peer.write(`-ERR ${title}\r\n`) };
  using source = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  await expectShown(["import", node.address, "--from", `127.0.0.1:${source.port}`], "cluster");
});

test("the checks of files, and the benchmark", async () => {
  const path = join(node.directory, "foreign.rdb");
  writeFileSync(
    path,
    `REDIS0010\xfa\x01a${String.fromCharCode(title.length)}${title}\xff`,
    "latin1",
  );
  await expectShown([path], "check-rdb");
  await expectShown(
    [
      "-p",
      String(node.port),
      "-n",
      "1",
      "-c",
      "1",
      "eval",
      "return {err=redis.call('get','key')}",
      "1",
      "key",
    ],
    "benchmark",
  );
});
