import { expect, test } from "bun:test";
import { decodeReplies } from "../../../src/dashboard/page/data/replies.ts";
import { wholeFleet } from "../../../src/dashboard/protocol.ts";
import { startDashboard } from "../../support/dashboard/dashboard.ts";

test("a word has one character for each byte, on the way to the node and back", async () => {
  const { server, client } = await startDashboard();
  try {
    const word = String.fromCharCode(...Array(256).keys());
    const commands = [
      ["SET", word, word],
      ["STRLEN", word],
      ["GET", word],
    ];
    const [result] = await client.call("run", [{ target: wholeFleet, commands }]);
    expect(decodeReplies(result.replies).map(({ text }) => text)).toEqual(["OK", "256", word]);
  } finally {
    await server.stop();
  }
});
