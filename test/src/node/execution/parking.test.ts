/** A client must wait, and there is no memory to keep the rest of its input. */
import { expect, test } from "bun:test";
import { latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { loadConfiguration } from "../../../../src/config/load.ts";
import type { ClientLink } from "../../../../src/node/clients/client.ts";
import { encode, startVerifyEngine } from "../../../support/engine/harness.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";
import { until } from "../../../support/servers/server.ts";

test("it gets an error before its connection ends, and the log hides its name", async () => {
  const { build, engine } = await startVerifyEngine();
  const node = bareNode(engine);
  const warnings: string[] = [];
  node.log.warning = (line) => void warnings.push(line);
  loadConfiguration(node.configuration, { options: "hide-user-data-from-log yes" });
  let replies = "";
  const ignore = () => undefined;
  const link: ClientLink = {
    remoteAddress: "10.0.0.1:50000",
    localAddress: "10.0.0.2:6379",
    fileDescriptor: -1,
    unixSocket: false,
    pendingBytes: 0,
    pendingCount: 0,
    offer: () => 0,
    pauseReading: ignore,
    resumeReading: ignore,
    closeAfterSending: ignore,
    destroy: ignore,
    send(memory, at, length) {
      replies += latin1Text(memory.subarray(at, at + length));
    },
  };
  const client = node.lifecycle.open(link)!;
  const { park } = engine;
  engine.park = (handle) => {
    entry(build, "limitMemoryChecks")(0);
    park.call(engine, handle);
    entry(build, "limitMemoryChecks")(-1);
  };
  const input = [encode(["BLPOP", "list", "0.001"]), encode(["SET", "k", "v"])];
  node.execution.receive(client, Buffer.concat(input));
  await until(() => replies !== "");
  expect(replies).toEndWith(
    "-OOM not enough memory to receive the command. Closing the connection.\r\n",
  );
  expect(warnings).toEqual([
    expect.stringMatching(/does not fit into memory: .* user=\*redacted\* /),
  ]);
}, 120_000);
