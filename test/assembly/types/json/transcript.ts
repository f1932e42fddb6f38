import { expect } from "bun:test";
import { testEngines } from "../../../support/engine/transcript.ts";

function shown(reply): string {
  if (Array.isArray(reply)) return `(${reply.map(shown).join(" ")})`;
  return typeof reply === "number" ? `:${reply}` : (reply?.error ?? reply ?? "nil");
}

/** Each line is `command => reply`. A command in lower case lacks its `JSON.`, and `·` is a blank in an argument. */
export function testLines(name: string, text: string): void {
  const lines = text.trim().split(/\n */);
  testEngines(name, (session) => {
    const actual = lines.map((line) => {
      const [command] = line.split(" => ");
      const words = command.replace(/^[a-z]/, "json.$&").split(" ");
      const reply = session.call(...words.map((word) => Buffer.from(word.replaceAll("·", " "))));
      return `${command} => ${Buffer.from(shown(reply), "latin1")}`;
    });
    expect(actual).toEqual(lines);
  });
}
