/** The client's interactive mode on a real terminal. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  atollCommand,
  startServer,
  type TestServer,
  until,
} from "../../../../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-terminal-"));
afterAll(() => rmSync(directory, { recursive: true }));

/** Runs the client on a terminal. `type` sends keys and waits for text that they bring to the screen. */
function openTerminal(...args: string[]) {
  let screen = "";
  const child = Bun.spawn([...atollCommand(), "cli", ...args], {
    env: { ...process.env, HOME: directory, TERM: "xterm" },
    terminal: {
      cols: 100,
      rows: 30,
      data: (_, bytes) => {
        screen += Buffer.from(bytes).toString();
      },
    },
  });
  const seen = (expected: string): Promise<void> =>
    until(
      () => screen.includes(expected),
      10_000,
      () => `${expected} in ${screen}`,
    );
  const type = (keys: string, expected: string): Promise<void> => {
    screen = "";
    child.terminal?.write(keys);
    return seen(expected);
  };
  return { child, seen, type };
}

test("hints without a server", async () => {
  const { child, seen, type } = openTerminal("-p", "1");
  await seen("not connected> ");
  await type("getrange", "key start end");
  child.terminal?.write("\x15\x04");
  expect(await child.exited).toBe(0);
});

describe("on a terminal", () => {
  let server: TestServer;
  beforeAll(async () => {
    server = await startServer();
  });
  afterAll(() => server.stop());

  test("a session with hints, completion, a transaction, messages and the history", async () => {
    const { child, seen, type } = openTerminal("-p", String(server.port));
    const prompt = `127.0.0.1:${server.port}`;
    await seen(`${prompt}> `);
    await type("hstr", "hstr");
    await type("\t", "HSTRLEN");
    await type(" ", "key field");
    await type("\x15cluster create x:1\r", "This looks like a shell command.");
    await type("select 2\r", `${prompt}[2]> `);
    await type("multi\r", `${prompt}[2](TX)> `);
    await type("discard\r", `OK\r\n\r\x1b[J${prompt}[2]> `);
    await type("\x12sel", "`sel': select 2");
    await type("\r", "OK");
    await type("subscribe channel\r", "3) (integer) 1");
    await type("\x03", `${prompt}[2]> `);
    await type("\x1b[A", "subscribe channel");
    await type("\x15exit\r", "exit");
    expect(await child.exited).toBe(0);
    const history = readFileSync(join(directory, ".rediscli_history"), "utf8");
    expect(history).toBe(
      "cluster create x:1\nselect 2\nmulti\ndiscard\nselect 2\nsubscribe channel\nexit\n",
    );
  });

  test("pasted tabs separate words and stay in values", async () => {
    const { child, seen, type } = openTerminal("-p", String(server.port));
    await seen("> ");
    await type('echo\t"a\tb"\r', '"a\\tb"');
    // The paste arrives in two parts.
    await type('echo "c\t', 'echo "c ');
    await type('d"\r', '"c\\td"');
    // Until the prompt is back, the terminal itself takes Ctrl-D.
    await seen(`"c\\td"\r\n\r\x1b[J127.0.0.1:${server.port}> `);
    child.terminal?.write("\x04");
    expect(await child.exited).toBe(0);
  });
});
