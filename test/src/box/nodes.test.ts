import { expect, test } from "bun:test";
import { BoxNodes } from "../../../src/box/nodes.ts";
import { Secret } from "../../../src/secret/secret.ts";
import { boxOptions, boxRecord, folders } from "../../support/box-folder.ts";
import { freePorts } from "../../support/ports.ts";
import { until } from "../../support/server.ts";

const newFolder = folders();

/** Starts one node that gives the same reply to everything. Returns what the box has printed when it says `words`. */
async function printedUntil(words: string, port: number, options: string[] = []) {
  const script = `Bun.listen({ hostname: "127.0.0.1", port: ${port}, socket: { data(client) {
    client.write("-WRONGPASS no\\r\\n");
  } } });`;
  let printed = "";
  const all = boxOptions("--port", String(port), "--bind", "127.0.0.1", ...options);
  const nodes = new BoxNodes(all, newFolder(), {
    serverCommand: () => [process.execPath, "-e", script],
    secrets: () => [new Secret("a secret")],
    print: (text) => {
      printed += text;
    },
    onNews() {},
  });
  try {
    nodes.follow({ ...boxRecord(), nodeCount: 1 });
    const isPrinted = async () => (await nodes.look()) && printed.includes(words);
    await until(isPrinted, 30_000, () => printed);
    await nodes.look();
    return printed;
  } finally {
    await nodes.stop();
  }
}

test("a new node that refuses the box is reported once, but not while it starts", async () => {
  const port = freePorts(1);
  const name = `127.0.0.1:${port}`;
  const printed = await printedUntil("runs, but", port);
  expect(printed).toStartWith(`Node ${name} runs, but ${name} replied to AUTH: WRONGPASS no; see `);
  expect(printed.split("runs, but")).toHaveLength(2);
});

test("a member is not told to choose another --port, but may choose another plain port", async () => {
  const port = freePorts(2);
  using _ = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
  const inUse = "is in use; stop the program that uses it";
  expect(await printedUntil(inUse, port)).not.toContain("choose");
  expect(await printedUntil(inUse, port + 1, ["--plain-port", String(port)])).toContain(
    `${inUse}, or choose another --plain-port`,
  );
});
