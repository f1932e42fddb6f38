/** Hints and completion. */
import { describe, expect, test } from "bun:test";
import { type CommandHelp, completionsOf, hintFor } from "../../../src/commands/help.ts";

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
