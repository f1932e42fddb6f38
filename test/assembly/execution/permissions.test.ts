import { expect } from "bun:test";
import { Denial } from "../../../assembly/abi.ts";
import { compileSelectors, keyPermits } from "../../../src/acl/compile.ts";
import { newUser, withRules } from "../../../src/acl/user.ts";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { testEngines } from "../../support/engine/transcript.ts";

const cases = [
  ["+@all -@write +set ~*", "SET k v", Denial.None],
  ["+@all -@write +set ~*", "DEL k", Denial.Command],
  ["+select|1", "SELECT 1", Denial.None],
  ["+select|1", "SELECT 2", Denial.Command],
  ["+@all ~a*", "MSET a1 b a2 b", Denial.None],
  ["+@all ~a*", "MSET a1 b b b", Denial.Key],
  ["+@all ~a*", "ZUNION 2 a b", Denial.Key],
  ["+@all %R~r %W~w", "COPY r w", Denial.None],
  ["+@all %R~r %W~w", "COPY w r", Denial.Key],
  ["+@all &news.*", "PUBLISH news.1 text", Denial.None],
  ["+@all &news.*", "PUBLISH other text", Denial.Channel],
  ["+mget ~a (+mget ~b)", "MGET b", Denial.None],
  ["+mget ~a (+mget ~b)", "MGET a b", Denial.Key],
] as const;

testEngines("one selector must allow the command with all its keys and channels", ({ engine }) => {
  const { permissions } = engine;
  permissions.setKeyPermits(keyPermits());
  for (const [rules, command, denial] of cases) {
    const user = withRules(newUser("resetchannels"), rules.split(" "), "resetchannels");
    if (!user.ok) throw new Error(user.error.reason);
    const handle = permissions.add(compileSelectors(user.value.selectors))!;
    const outcome = permissions.check(handle, command.split(" ").map(latin1));
    expect([rules, command, outcome?.denial]).toEqual([rules, command, denial]);
    permissions.remove(handle);
  }
});
