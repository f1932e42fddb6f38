import { expect, test } from "bun:test";
import {
  authCommand,
  commandName,
  migrateLogin,
  withOptionalPassword,
} from "../../../src/remote/login.ts";

test.each([
  [{ user: "ann" }, undefined, []],
  [{ password: "" }, ["AUTH", ""], ["AUTH", ""]],
  [{ user: "ann", password: "word" }, ["AUTH", "ann", "word"], ["AUTH2", "ann", "word"]],
])("the words for the login %j", (login, command, options) => {
  expect(authCommand(login)).toEqual(command);
  expect(migrateLogin(login)).toEqual(options);
});

test("where the password is optional, only a named user logs in without one", () => {
  expect(authCommand(withOptionalPassword({ password: "" }))).toBeUndefined();
  expect(authCommand(withOptionalPassword({ user: "ann" }))).toEqual(["AUTH", "ann", ""]);
});

test("a message names a subcommand, but no password", () => {
  expect(commandName(["CLUSTER", "MEET", "host"])).toBe("CLUSTER MEET");
  expect(commandName(["AUTH", "word"])).toBe("AUTH");
});
