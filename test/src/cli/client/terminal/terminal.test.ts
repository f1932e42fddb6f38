/** The client's interactive mode: keys, line editing, hints, history, and a session on a real terminal. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { CommandHelp } from "../../../../../src/cli/client/command-help.ts";
import { hasSecret } from "../../../../../src/cli/client/read-eval.ts";
import { History } from "../../../../../src/cli/client/terminal/history.ts";
import { decodeKey } from "../../../../../src/cli/client/terminal/keys.ts";
import { LineBuffer } from "../../../../../src/cli/client/terminal/line-buffer.ts";
import { LineView } from "../../../../../src/cli/client/terminal/line-view.ts";
import { completionsOf, hintFor } from "../../../../../src/cli/client/terminal/suggestions.ts";
import { atollCommand, startServer, type TestServer, until } from "../../../../support/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-terminal-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("keys are taken one by one from what the terminal sends", () => {
  let input = "get \x1b[A\x1b[3~\x1bOH\x1b[1;5D\x12\x1b\x7f";
  const keys: string[] = [];
  while (input !== "") {
    const { key, length } = decodeKey(input);
    keys.push("text" in key ? key.text : `<${key.name}>`);
    input = input.slice(length);
  }
  expect(keys.join("")).toBe("get <up><delete><home><previous-word><search><escape><backspace>");
});

test("a tab with more input behind it was pasted, and is text", () => {
  const keys = ["\tx", "\t\t\r", "\t", "\t\t"].map((input) => decodeKey(input).key);
  expect(keys).toEqual([{ text: "\t" }, { text: "\t\t" }, { name: "tab" }, { name: "tab" }]);
});

test("a line is edited by characters as they are seen", () => {
  const line = new LineBuffer("set ke\u0301y 世界");
  line.deleteBefore();
  expect(line.text).toBe("set ke\u0301y 世");
  line.deletePreviousWord();
  line.move(-2);
  line.deleteBefore();
  expect([line.text, line.textBeforeCursor]).toEqual(["set ky ", "set k"]);
  line.swap();
  expect(line.text).toBe("set yk ");
  line.moveToStart();
  line.moveToNextWord();
  line.insert("bit");
  line.deleteToEnd();
  expect(line.text).toBe("setbit");
});

test("a long line is shown over several rows, and a hint only where there is room", () => {
  const view = new LineView();
  const line = { prompt: "> ", text: "12345678901", textBeforeCursor: "1", hint: " key" };
  expect(view.draw(line, 10)).toBe("\r\x1b[J> 12345678901\x1b[1A\r\x1b[3C");
  expect(view.draw({ ...line, text: "1", hint: " a long hint" }, 10)).toBe(
    "\r\x1b[J> 1\x1b[0;90;49m a long\x1b[0m\r\x1b[3C",
  );
});

describe("suggestions", () => {
  const command = (name: string, syntax: string, group: string): CommandHelp => ({
    name,
    syntax,
    group,
    summary: "",
    since: "",
  });
  const commands = [
    command("CLIENT", "", "connection"),
    command("CLIENT KILL", "ip:port|[ID client-id]", "connection"),
    command("SET", "key value [NX|XX]", "string"),
  ];
  test("hints show the missing arguments", () => {
    const hints = [
      "set",
      "set ",
      "set a",
      "set a b NX",
      "client kill ",
      "client kill x",
      "nosuch",
      'set "',
    ];
    expect(hints.map((line) => hintFor(line, commands))).toEqual([
      " key value [NX|XX]",
      "key value [NX|XX]",
      " value [NX|XX]",
      " [NX|XX]",
      "ip:port|[ID client-id]",
      " [ID client-id]",
      "",
      "",
    ]);
  });
  test("the tab key offers commands, and groups after help", () => {
    expect(completionsOf("cl", commands)).toEqual(["CLIENT", "CLIENT KILL"]);
    expect(completionsOf("help @s", commands)).toEqual(["help @string"]);
  });
});

test("the history keeps the last 100 lines, for the user only", () => {
  const path = join(directory, "history");
  writeFileSync(path, Array.from({ length: 100 }, (_, index) => `echo ${index}\n`).join(""));
  const history = new History(path);
  for (const line of ["ping", "ping"]) history.add(line);
  expect(history.lines).toHaveLength(100);
  expect(readFileSync(path, "utf8")).toEndWith("echo 99\nping\n");
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test("commands with passwords are not kept", () => {
  const lines = [
    "auth x",
    "acl setuser x",
    "config set requirepass x",
    "config set maxmemory 1 masterauth x",
    "config set tls-key-file-pass x",
    "hello 3 auth u p",
    "migrate h 1 k 0 1 auth x",
    "config set maxmemory 1",
    "migrate h 1 k 0 1 keys auth",
    "get auth",
  ];
  const secret = lines.filter((line) => hasSecret(line.split(" ")));
  expect(secret).toEqual(lines.slice(0, 7));
});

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
    await type("\x15cluster create x:1\r", "This is a line for the shell.");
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
    child.terminal?.write("\x04");
    expect(await child.exited).toBe(0);
  });
});
