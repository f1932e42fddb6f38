import { expect, test } from "bun:test";
import { defaultUser } from "../../../../src/acl/user.ts";
import { peerLogin, secretUsers } from "../../../../src/node/access/secret-users.ts";
import { loadAclFile, saveAclFile, userLines } from "../../../../src/node/access/stored-users.ts";
import { clientsPassword, nodesPassword, nodesUser } from "../../../../src/secret/derived.ts";
import { Secret } from "../../../../src/secret/secret.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

const older = new Secret("older");
const newer = new Secret("newer");

function nodeWith(...secrets: Secret[]) {
  const node = wholeNode();
  const admin = linkClient(node);
  node.access.setSecretUsers(secretUsers(secrets, "site"));
  const admits = (...login: string[]) =>
    linkClient(node).say(`AUTH ${login.join(" ")}`) === "+OK\r\n";
  return { node, admin, admits };
}

test("default accepts the password of each secret, as long as that is in the file", () => {
  const { node, admin, admits } = nodeWith(older, newer);
  const admitted = () => [older, newer].map((secret) => admits(clientsPassword(secret)));
  expect(linkClient(node).say("PING")).toStartWith("-NOAUTH");
  expect(admitted()).toEqual([true, true]);
  admin.say("ACL SETUSER default -flushall");
  node.access.setSecretUsers(secretUsers([newer], "site"));
  expect(admitted()).toEqual([false, true]);
  expect(admin.say("ACL LIST")).not.toContain("nopass");
  expect(userLines(node).join()).not.toContain("#");
});

test("the nodes' user needs one common secret, and the same site", () => {
  const { admits } = nodeWith(newer);
  expect(admits(nodesUser, nodesPassword([older, newer], "site"))).toBe(true);
  expect(admits(nodesUser, nodesPassword([older], "site"))).toBe(false);
  expect(admits(nodesUser, nodesPassword([newer], "other"))).toBe(false);
  expect(admits(nodesUser, clientsPassword(newer))).toBe(false);
  expect(admits(nodesUser, ".")).toBe(false);
});

test.each([
  ["CONFIG SET requirepass own", 'CONFIG SET requirepass ""'],
  ["ACL SETUSER default >own", "ACL SETUSER default nopass"],
])("%s wins, and its removal does not open the port", (set, remove) => {
  const { node, admin, admits } = nodeWith(older);
  const admitted = () => ["own", "own.x", clientsPassword(older)].map((word) => admits(word));
  expect(admin.say(set)).toBe("+OK\r\n");
  expect(admitted()).toEqual([true, false, false]);
  expect(admin.say(remove)).toBe("+OK\r\n");
  expect(admitted()).toEqual([false, false, true]);
  expect(linkClient(node).say("PING")).toStartWith("-NOAUTH");
});

test("the nodes' user cannot be changed, and its clients outlast a reload of the users", () => {
  const { node, admin } = nodeWith(older);
  const peer = linkClient(node);
  peer.say(`AUTH ${nodesUser} ${nodesPassword([older], "site")}`);
  expect(admin.say(`ACL SETUSER ${nodesUser} off`)).toContain("cannot be changed");
  expect(admin.say(`ACL DELUSER ${nodesUser}`)).toContain("cannot be changed");
  node.access.replaceUsers(new Map([["default", { ...defaultUser(""), isEnabled: false }]]));
  expect(peer.say("ACL USERS")).toBe(`*2\r\n$10\r\n${nodesUser}\r\n$7\r\ndefault\r\n`);
  expect(peer.client.closed).toBe(false);
  node.access.setSecretUsers(undefined);
  expect(peer.client.user).toBe("default");
  expect(peer.client.authenticated).toBe(false);
});

test("a stored user with the name of the nodes' user gains nothing", () => {
  const node = wholeNode();
  const { say, client } = linkClient(node);
  say(`ACL SETUSER ${nodesUser} on >own +ping`);
  expect(say(`AUTH ${nodesUser} own`)).toBe("+OK\r\n");
  node.access.setSecretUsers(secretUsers([older], ""));
  expect(client.authenticated).toBe(false);
  expect(linkClient(node).say(`AUTH ${nodesUser} own`)).toStartWith("-WRONGPASS");
});

test("a node logs in as the nodes' user unless it has a masterauth", () => {
  const { node, admin } = nodeWith(older, newer);
  expect(peerLogin(node)).toEqual({
    user: nodesUser,
    password: nodesPassword([older, newer], "site"),
  });
  admin.say("CONFIG SET masterauth own");
  expect(peerLogin(node)).toEqual({ user: "", password: "own" });
});

test("a dropped secret ends the connections that have logged in with it, and no others", () => {
  const { node, admin } = nodeWith(older, newer);
  admin.say("ACL SETUSER app on >word +ping");
  const links = [
    clientsPassword(older),
    `${nodesUser} ${nodesPassword([older], "site")}`,
    clientsPassword(newer),
    `${nodesUser} ${nodesPassword([older, newer], "site")}`,
    "app word",
  ].map((login) => {
    const link = linkClient(node);
    expect(link.say(`AUTH ${login}`)).toBe("+OK\r\n");
    return link;
  });
  node.access.setSecretUsers(secretUsers([newer], "site"));
  expect(links.map(({ client }) => client.closed)).toEqual([true, true, false, false, false]);
});

test("a saved ACL file is closed without the secret, and follows the secret that a server has", () => {
  let text = "";
  const saving = nodeWith(older).node;
  saving.system.replaceFile = (_, content) => {
    text = content;
    return undefined;
  };
  expect(saveAclFile(saving)).toBe(true);
  expect(text).not.toContain("nopass");
  const admitted = (secrets: Secret[], password = "") => {
    const node = wholeNode();
    node.configuration.environment.readFile = () => ({ ok: true, value: text });
    node.configuration.overwrite("cluster-secret-users", secrets.length > 0);
    node.configuration.overwrite("requirepass", password);
    expect(loadAclFile(node)).toBeUndefined();
    if (secrets.length > 0) node.access.setSecretUsers(secretUsers(secrets, "site"));
    const words = ["own", clientsPassword(older), clientsPassword(newer)];
    return words.filter((word) => linkClient(node).say(`AUTH default ${word}`) === "+OK\r\n");
  };
  expect(admitted([])).toEqual([]);
  expect(admitted([], "own")).toEqual(["own"]);
  expect(admitted([newer])).toEqual([clientsPassword(newer)]);
});
