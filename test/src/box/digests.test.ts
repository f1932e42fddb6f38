import { expect, test } from "bun:test";
import { digestsOf } from "../../../src/box/digests.ts";
import { clientsPassword } from "../../../src/secret/derived.ts";
import { Secret } from "../../../src/secret/secret.ts";

const [old, fresh] = ["old", "fresh"].map((text) => new Secret(text));
const hash = (password) => `#${new Bun.CryptoHasher("sha256").update(password).digest("hex")}`;
const user = (name, ...passwords) => `user ${name} on ${passwords.map(hash).join(" ")} ~* +@all`;
const digests = (users, settings = [], secrets = [old]) =>
  digestsOf(users, settings, { secrets, siteId: "site" });

test("a mistyped password shows, and the order of users does not", () => {
  const users = [user("default", "right"), user("app", "x")];
  expect(digests(users.toReversed())).toEqual(digests(users));
  expect(digests([user("default", "rihgt"), users[1]])).not.toEqual(digests(users));
});

test("a box that has the next secret already does not differ", () => {
  const before = [user("default", clientsPassword(old)), user("atoll-node", "a")];
  const during = [user("default", ...[old, fresh].map(clientsPassword)), user("atoll-node", "b")];
  expect(digests(during, [], [old, fresh])).toEqual(digests(before));
});

test("of the plain port only its presence counts", () => {
  const of = (port) => digests([], ["cluster-plain-port", port])["having a plain port"];
  expect([of("6379") === of("6380"), of("6379") === of("0")]).toEqual([true, false]);
});
