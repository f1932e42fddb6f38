/** Random ACL rules and commands. `test/src/acl/acl.test.ts` checks what the rules allow. */

import type { Prng } from "../../../src/base/prng.ts";
import { builtInModules } from "../../../src/base/redis/built-in-modules.ts";
import { categoryNames } from "../../../src/commands/flags.ts";

export const categoriesOf70 = categoryNames.filter(
  (name) => !builtInModules.some(({ category }) => category === name),
);

const hash = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";
const userRules = [
  ..."on OFF nopass resetpass >secret >other > <secret reset clearselectors".split(" "),
  ...["sanitize-payload", "skip-sanitize-payload", `#${hash}`, `!${hash}`, ""],
];
const wrongRules = [
  ..."x + - +@ +@no +no -get|x +get| +config|no +config|get|x +config| % %~a %X~a %RR~a #a !A (on) )".split(
    " ",
  ),
  ...["~a b", "&a\tb"],
];
const patterns = ["{t}*", "{t}s*", "{t}[a-m]*", "*1", "*2", "?", "a", "*t*", "\xff*", ""];
const commandNames =
  "get SET del object object|encoding xinfo xinfo|stream sort eval config|get".split(" ");

/** Returns a rule about keys or channels. */
export function nameRule(prng: Prng): string {
  if (prng.chance(0.15)) return prng.pick(["allkeys", "resetkeys", "&*", "resetchannels", "%R~*"]);
  return prng.pick(["~", "~", "%R~", "%w~", "%RW~", "&"]) + prng.pick(patterns);
}

export function commandRule(prng: Prng): string {
  if (prng.chance(0.1)) return prng.pick(["+select|0", "+GET|A", "allcommands", "nocommands"]);
  const name = prng.chance(0.6) ? `@${prng.pick(categoriesOf70)}` : prng.pick(commandNames);
  return prng.pick(["+", "+", "-"]) + name;
}

/** Without rules about single commands, which the two servers describe differently. */
function anyRules(prng: Prng): string[] {
  if (prng.chance(0.1)) return [prng.pick(wrongRules)];
  if (prng.chance(0.1)) return [`(${nameRule(prng)}`, `${prng.pick(["+@all", "-@all"])})`];
  return [prng.chance(0.5) ? prng.pick([...userRules, "+@all", "-@all"]) : nameRule(prng)];
}

export function aclCommand(prng: Prng): string[] {
  const name = prng.pick(["ann", "bob"]);
  if (prng.chance(0.5)) {
    const rules = Array.from({ length: prng.below(4) }, () => anyRules(prng)).flat();
    return ["ACL", "SETUSER", name, ...rules, ...(prng.chance(0.03) ? ["(~a"] : [])];
  }
  const rest = prng.pick([
    ...[
      ["GETUSER", name],
      ["DELUSER", name, "nobody"],
      ["DELUSER", name, "default"],
    ],
    ...["LIST", "LIST", "USERS", "WHOAMI", "CAT", "CAT no", "CAT a b", "LOAD", "SAVE"].map((line) =>
      line.split(" "),
    ),
    ...["GET a", "SET a b", "PUBLISH a b", "GET", "no"].map((line) => [
      "DRYRUN",
      name,
      ...line.split(" "),
    ]),
    ["SETUSER", "a b"],
  ]);
  return ["ACL", ...rest];
}
