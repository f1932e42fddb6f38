import { expect, test } from "bun:test";
import { receiveRdb, startSync } from "../../../src/remote/rdb-transfer.ts";

const MARK = "m".repeat(40);

function connectionWith(text: string, size: number) {
  const chunks = text.match(new RegExp(`[^]{1,${size}}`, "g"))!.map((each) => Buffer.from(each));
  return {
    sendBytes() {},
    bytes: async () => chunks.shift(),
    unread: (bytes) => bytes.length > 0 && chunks.unshift(bytes),
  };
}

async function received(text: string, size: number) {
  const connection = connectionWith(text, size);
  const fail = (reason = "lost") => {
    throw new Error(reason);
  };
  let file = "";
  const end = await startSync(connection, fail);
  await receiveRdb(connection, end, (bytes) => (file += bytes), fail);
  return file;
}

test.each([1, 7, 500])(
  "a file arrives in pieces of %d bytes, with its length or a mark",
  async (size) => {
    expect(await received("\n\n$5\r\nREDISPING", size)).toBe("REDIS");
    expect(await received(`\n$EOF:${MARK}\r\nREDIS${MARK}`, size)).toBe("REDIS");
    await expect(received(`$EOF:${MARK}\r\nREDISmmm`, size)).rejects.toThrow("lost");
    await expect(received("-NOPERM no\r\n", size)).rejects.toThrow("NOPERM");
  },
);
