import { expect, test } from "bun:test";
import { ruleFaults } from "../../../src/acl/selector.ts";
import {
  acceptsPassword,
  describeUser,
  mayListen,
  newUser,
  readableKeys,
  type User,
  withRules,
} from "../../../src/acl/user.ts";

function userWith(rules: string): User {
  const outcome = withRules(newUser("resetchannels"), rules.split(" "), "resetchannels");
  if (!outcome.ok) throw new Error(outcome.error.reason);
  return outcome.value;
}

const hashOfAbc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

test.each([
  ["on >abc >other", true],
  [`on #${hashOfAbc}`, true],
  ["on nopass", true],
  ["off >abc", false],
  ["on nopass >other", false],
  [`on >abc !${hashOfAbc}`, false],
  ["on >abc resetpass", false],
])("%s accepts the password abc: %p", (rules, accepts) => {
  expect(acceptsPassword(userWith(rules), "abc")).toBe(accepts);
});

test("a refused rule is named, and the rules before it change nothing", () => {
  const user = userWith("on >abc (+get ~a)");
  expect(withRules(user, ["+set", ">new", "<unknown"], "resetchannels")).toEqual({
    ok: false,
    error: { rule: "<unknown", reason: ruleFaults.noSuchPassword },
  });
  expect(describeUser(user)).toBe(
    `on #${hashOfAbc} resetchannels -@all (~a resetchannels -@all +get)`,
  );
});

test("keys and channels of all selectors count; a pattern must be allowed literally", () => {
  const user = userWith("~a* %W~w (%R~r &news.*)");
  expect(readableKeys(user, ["a1", "w", "r", "x"])).toEqual(["a1", "r"]);
  expect(mayListen(user, "news.1", false)).toBe(true);
  expect(mayListen(user, "news.*", true)).toBe(true);
  expect(mayListen(user, "news.1*", true)).toBe(false);
});
