import { expect, test } from "bun:test";
import { join, resolve } from "node:path";
import { listenProblem, placesOf } from "../../../src/box/nodes.ts";
import { argumentsOf, settingsProblem } from "../../../src/box/settings.ts";
import { checkSiteConfig } from "../../../src/box/share/check.ts";
import { localAccessDirectives } from "../../../src/config/local-access.ts";
import { freePort } from "../../support/run/ports.ts";
import { boxOptions, folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

test.each([
  ["--socket-user app", "--socket-user needs --plain-socket"],
  ["--socket-group app", "--socket-group needs --plain-socket"],
  ["--socket-permissions 660", "--socket-permissions needs --plain-socket"],
  ["--plain-socket s --socket-permissions 668", "three octal digits"],
  ["--plain-socket s --socket-user=", "needs a value"],
  ["--plain-socket s --socket-user atoll-node", "reserved for the nodes"],
  ["--plain-socket s --socket-user a\tb", "the name of one user"],
  ["--plain-socket run/", "must name a file"],
  ["--plain-socket s --loopback-user app", "needs --plain-port"],
  ["--plain-port 6379 --loopback-user app --bind 192.0.2.1", "--bind 192.0.2.1 excludes"],
])("%s is refused", (words, reason) => {
  expect(() => boxOptions(...words.split(" "))).toThrow(reason);
});

test.each([...localAccessDirectives])("only an option of the box sets %s", (name) => {
  expect(settingsProblem(newFolder(), boxOptions("--", `--${name}`, "600"))).toContain(
    "cannot be set",
  );
  expect(checkSiteConfig(`${name} 600`)).toContain("cannot be set");
});

test("the first node gets the socket's absolute path, and each node the loopback user", () => {
  const options = boxOptions("--plain-socket=s", "--plain-port=6379", "--loopback-user=app");
  expect(argumentsOf(newFolder(), options, 7000)).toContain(resolve("s"));
  expect(argumentsOf(newFolder(), options, 7001)).toEqual(["--cluster-plain-loopback-user", "app"]);
});

test("the box checks the path before it starts a node, but a live socket does not prevent a restart", () => {
  const directory = newFolder();
  expect(settingsProblem(directory, boxOptions("--plain-socket", directory))).toContain(
    "is not a socket",
  );
  const unix = join(directory, "s");
  using _other = Bun.listen({ unix, socket: { data() {} } });
  const options = boxOptions("--plain-socket", unix, "--port", String(freePort()));
  expect(settingsProblem(directory, options)).toBeUndefined();
  expect(listenProblem(placesOf(directory, options, 1), false, "127.0.0.1")).toContain(
    `${unix}: it is in use`,
  );
});
