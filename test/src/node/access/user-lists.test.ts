import { expect, test } from "bun:test";
import { keptUserListBytesMax } from "../../../../src/base/limits.ts";
import { userNames } from "../../../../src/node/access/user-lists.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const admin = new Shared({});

function accessWith(name: string) {
  return {
    changeCount: 0,
    listCount: 0,
    names() {
      this.listCount++;
      return [name];
    },
  };
}

test("a list is made once for each change of the users", () => {
  const access = accessWith("ann");
  for (const changeCount of [0, 0, 1, 1, 1])
    userNames.reply(Object.assign(access, { changeCount }));
  expect(access.listCount).toBe(2);
});

test("a list that is too long is not kept", () => {
  const access = accessWith("x".repeat(keptUserListBytesMax + 1));
  userNames.reply(access);
  userNames.reply(access);
  expect(access.listCount).toBe(2);
});

test("each kind of change shows in the next list", async () => {
  for (const change of [
    "ACL SETUSER ann on",
    "ACL SETUSER ann +get",
    "ACL DELUSER ann",
    "CONFIG SET requirepass secret",
  ]) {
    const before = await admin.call("ACL", "LIST");
    await admin.client.must(...change.split(" "));
    expect(await admin.call("ACL", "LIST"), change).not.toEqual(before);
  }
});
