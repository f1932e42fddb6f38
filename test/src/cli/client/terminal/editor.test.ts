/** The editor with scripted keys. `interactive.test.ts` uses a real terminal. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Output } from "../../../../../src/cli/client/output.ts";
import {
  Editor,
  type EditorHelp,
  maskedInput,
} from "../../../../../src/cli/client/terminal/editor.ts";
import { type Key, type KeyName, KeyReader } from "../../../../../src/cli/client/terminal/keys.ts";

const { setRawMode } = process.stdin;
beforeAll(() => {
  process.stdin.setRawMode = () => process.stdin;
});
afterAll(() => {
  process.stdin.setRawMode = setRawMode;
});

const commands: EditorHelp = {
  history: ["get one", "set two", "get three"],
  hintFor: () => "",
  completionsOf: (line) => ["hget", "hset"].filter((name) => name.startsWith(line)),
};

/** Names of keys are in angle brackets. */
async function type(script: string, help: EditorHelp | typeof maskedInput = commands) {
  const keys = [...script.matchAll(/<(.*?)>|[^<]+/g)].map(
    ([text, name]): Key => (name === undefined ? { text } : { name: name as KeyName }),
  );
  let shown = "";
  const reader = Object.assign(new KeyReader(), { next: async () => keys.shift() });
  const output = Object.assign(new Output(), {
    printVerbatim(text: string): void {
      shown += text;
    },
  });
  const line = await new Editor("> ", reader, output, help).read();
  return { line, shown };
}

test.each([
  ["et k<home>g<end>x<backspace>", "get k"],
  ["ab<left><delete-or-end>", "a"],
  ["<up><up>", "set two"],
  ["<up><up><up><up>", "get one"],
  ["new<up><down><down>", "new"],
  ["h<tab><tab>", "hset"],
  ["h<tab><tab><tab>", "h"],
  ["h<tab><escape>", "h"],
  ['set k "a<tab>', 'set k "a\t'],
  ["<search>get", "get three"],
  ["<search>get<search>", "get one"],
  ["mine<search>get<escape>", "mine"],
])("%s gives %j", async (script, line) => {
  expect((await type(`${script}<enter>`)).line).toBe(line);
});

test.each(["get<interrupt><enter>", "<delete-or-end><enter>", "get"])(
  "%s gives no line",
  async (script) => {
    expect((await type(script)).line).toBeUndefined();
  },
);

test("a password is shown as stars", async () => {
  const { line, shown } = await type("secret<up><enter>", maskedInput);
  expect(line).toBe("secret");
  expect(shown).toContain("> ******");
  expect(shown).not.toContain("secret");
});
