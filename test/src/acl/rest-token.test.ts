import { expect, test } from "bun:test";
import {
  makeRestToken,
  nameInRestToken,
  passwordInRestToken,
} from "../../../src/acl/rest-token.ts";
import { defaultUser } from "../../../src/acl/user.ts";

test("a node gets name and password back, with any bytes in them", () => {
  for (const password of ["p", "\xff\x01\0", "x".repeat(31), "x".repeat(32), "\x01".repeat(500)]) {
    const token = makeRestToken("n\xe4.me", password);
    expect(token).toMatch(/^[\w.-]+$/);
    expect(nameInRestToken(token)).toBe("n\xe4.me");
    expect(passwordInRestToken(token, "n\xe4.me", defaultUser(password))).toBe(password);
  }
});

test("tokens that users have stored stay valid", () => {
  const token = "atoll1.dQ.v5VMgb01fXNFZQzYBThjKqOqnmmme2PKxtEDy77DHgVRd73oCoS9I_KtCOmPrF70";
  expect(passwordInRestToken(token, "u", defaultUser("pw"))).toBe("pw");
});

test("a token shows neither the password nor its exact length", () => {
  const token = makeRestToken("app", "secret");
  expect(Buffer.from(token.split(".")[2]!, "base64url").includes("secret")).toBe(false);
  expect(makeRestToken("app", "a longer secret")).toHaveLength(token.length);
});

test("a token that is changed or cut, or is for another user, is worthless", () => {
  const user = defaultUser("pass");
  const token = makeRestToken("app", "pass");
  expect(passwordInRestToken(token, "admin", user)).toBeUndefined();
  expect(passwordInRestToken(token, "app", defaultUser(""))).toBeUndefined();
  for (let at = 0; at < token.length; at++) {
    const changed = token.slice(0, at) + (token[at] === "A" ? "B" : "A") + token.slice(at + 1);
    for (const wrong of [changed, token.slice(0, at)])
      expect(passwordInRestToken(wrong, "app", user)).toBeUndefined();
  }
});
