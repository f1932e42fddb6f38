import { expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { authorityOf } from "../../../src/secret/authority.ts";
import { toolsPassword } from "../../../src/secret/derived.ts";
import { Secret } from "../../../src/secret/secret.ts";

test("what follows from a secret is the same in all releases, and valid at any time", () => {
  const secret = new Secret("0123456789abcdef0123456789abcdef");
  const { cert, keyId } = authorityOf(secret);
  const { subject, validFrom, validTo } = new X509Certificate(cert);
  expect([validFrom, validTo]).toEqual(["Jan  1 00:00:00 1970 GMT", "Dec 31 23:59:59 9999 GMT"]);
  expect(
    [subject, Buffer.from(keyId).toString("hex"), toolsPassword([secret])].join(),
  ).toMatchInlineSnapshot(
    `"CN=Atoll authority 1405e4975abf14b5,72f16659bc54f19bb63fa4f1179f02f9eb1f047b,cfad2c661a28bad13bb1d629a210e2ca95f3ad62"`,
  );
});
