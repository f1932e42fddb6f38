import { expect, test } from "bun:test";
import { createHmac } from "node:crypto";
import { clientsPassword, nodesPassword, passwordParts } from "../../../src/secret/derived.ts";
import { newSecretText, Secret } from "../../../src/secret/secret.ts";

const older = new Secret("older");
const newer = new Secret("newer");

/** One block of RFC 5869. */
function hkdf(key, salt, info) {
  const extracted = createHmac("sha256", salt).update(key).digest();
  return createHmac("sha256", extracted).update(`${info}\x01`).digest();
}

test("new secrets have 256 random bits", () => {
  expect(newSecretText()).toMatch(/^atoll1-[0-9a-f]{64}$/);
  expect(newSecretText()).not.toBe(newSecretText());
});

test("passwords follow from a secret in a way that must never change", () => {
  const key = hkdf("older", "", "atoll secret");
  const derived = (salt, info) => hkdf(key, salt, info).toString("hex");
  expect(clientsPassword(older)).toBe(derived("", "atoll password of clients").slice(0, 40));
  expect(nodesPassword([older], "a")).toBe(derived("a", "atoll password of nodes").slice(0, 40));
  expect(older.fingerprint).toBe(derived("", "atoll fingerprint").slice(0, 16));
});

test("the nodes' password has a part for each secret", () => {
  const parts = [nodesPassword([older], ""), nodesPassword([newer], "")];
  expect(passwordParts(nodesPassword([older, newer], ""))).toEqual(parts);
  expect(passwordParts("a.b.c")).toEqual(["a", "b"]);
});

test("a secret that is printed shows only its fingerprint", () => {
  expect(JSON.stringify(older)).toBe(`{"fingerprint":"${older.fingerprint}"}`);
});
