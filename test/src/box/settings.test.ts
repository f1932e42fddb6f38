import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { argumentsOf, hasOwnPassword, settingsProblem } from "../../../src/box/settings.ts";
import { boxOptions, folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

test.each([
  ["--port 1", 'port cannot be set in the options after "--": use --port of atoll up'],
  ["--maxmemory 1gb --DIR /", "dir cannot be set"],
  ["--cluster-bus-secret-file x", "derived from --secret-file"],
  ["--appendonly no", "would store nothing; also set save"],
  ["--cluster-durable yes", "use atoll durable"],
  ["--daemonize yes", "use --detach"],
  ["--maxmemory lots", "argument must be a memory value"],
  ["--maxmemoyr 1", "Did you mean '--maxmemory'?"],
  ["--tls-port 7443", "a site has TLS on its usual ports"],
  ["--tls-protocols TLSv9", "Invalid tls-protocols"],
  ["--http-tls yes --http-tls-auth-clients yes", "No tls-cert-file"],
  ["--tls-auth-clients yes", "log in by password"],
  ["--http-tls yes --tls-cluster yes", "a site has TLS on its usual ports"],
  ["--http-tls yes --tls-cert-file a.crt", "your own needs a tls-cert-file that can be read"],
  ["--cluster-bus-accept-open yes", "always requires the secret"],
  ["--rename-command info x", "an ACL rule"],
  ["--unixsocket /run/atoll.sock", "cannot share one unixsocket"],
  ["--unixsocket ../atoll.sock", "cannot share one unixsocket"],
  ["--logfile ../missing/atoll.log", "log file"],
  ["--aclfile users.acl", "for example ../users.acl"],
  ["--aclfile ../users.acl", "cannot read the aclfile"],
  ["--aclfile ../users.acl --user a on", "both user lines and an aclfile"],
  [
    "--http-port 6995",
    "from 6995 to 7004 for the nodes, but the box needs some of those ports for other purposes",
  ],
  ["--http-port 65535", "the highest possible port is 65535"],
  ["my.conf", "put the lines of a configuration file into"],
])("the server option %s is refused", (words, reason) => {
  expect(settingsProblem(newFolder(), boxOptions("--", ...words.split(" ")))).toContain(reason);
});

test("site.conf and what it includes are checked as a node would read them", () => {
  const directory = newFolder();
  const problem = (text: string): string | undefined => {
    writeFileSync(join(directory, "site.conf"), text);
    return settingsProblem(directory, boxOptions("--", "--requirepass", "--port"));
  };
  expect(
    problem("maxmemory 1gb\n# port 1\nlogfile own.log\nunixsocket own.sock\n"),
  ).toBeUndefined();
  expect(problem("\nmaxmemory lots\n")).toContain("at line 2");
  writeFileSync(join(directory, "more.conf"), "  BIND 127.0.0.1\r\n");
  expect(problem("include ../more.conf")).toStartWith(
    `bind cannot be set in ${directory}/more.conf`,
  );
});

test("the operator's own password is noticed", () => {
  const directory = newFolder();
  expect(hasOwnPassword(boxOptions("--dir", directory))).toBe(false);
  expect(hasOwnPassword(boxOptions("--dir", directory, "--", "--requirepass", "p"))).toBe(true);
  writeFileSync(join(directory, "site.conf"), "user default on >p ~* +@all\n");
  expect(hasOwnPassword(boxOptions("--dir", directory))).toBe(true);
});

test("an ACL file is checked, and may give the password", () => {
  const directory = newFolder();
  const options = boxOptions("--dir", directory, "--", "--aclfile", "../users.acl");
  const withUsers = (text: string) => {
    writeFileSync(join(directory, "users.acl"), text);
    return [settingsProblem(directory, options), hasOwnPassword(options)];
  };
  expect(withUsers("user app on >p +@all\n")).toEqual([undefined, false]);
  expect(withUsers("user default on >p +@all\n")).toEqual([undefined, true]);
  expect(withUsers("user default off\n")).toEqual([undefined, true]);
  expect(withUsers("user app +nonsense\n")[0]).toContain("users.acl:1");
});

test("http-port counts up, and no node starts with settings that have become wrong", () => {
  const directory = newFolder();
  const third = (text: string): string[] => {
    writeFileSync(join(directory, "site.conf"), text);
    return argumentsOf(directory, boxOptions("--", "--hz", "20"), 7002);
  };
  expect(third("")).toEqual(["--hz", "20"]);
  expect(third("http-port 9121")).toEqual(["--hz", "20", "--http-port", "9123"]);
  expect(() => third("cluster-bus-accept-open yes")).toThrow("always requires the secret");
});

test("the first node gets the Sentinel port, which must not be one of the other ports", () => {
  const withPort = (port) => boxOptions("--plain-port", "6379", "--sentinel-port", `${port}`);
  const wordsOf = (port) => argumentsOf(newFolder(), withPort(26_379), port).join(" ");
  expect(wordsOf(7000)).toBe("--cluster-sentinel-port 26379 --cluster-sentinel-name mymaster");
  expect(wordsOf(7001)).toBe("");
  expect(settingsProblem(newFolder(), withPort(26_379))).toBeUndefined();
  for (const port of [6380, 7000, 16_999, 17_009])
    expect(settingsProblem(newFolder(), withPort(port))).toContain(
      "choose another --sentinel-port",
    );
});

test("a durable box needs appendonly, by its flag or by its site", () => {
  const words = ["--", "--appendonly", "no", "--save", "60 1"];
  const text = "durable writes need appendonly yes";
  expect(settingsProblem(newFolder(), boxOptions("--durable", ...words))).toContain(text);
  expect(settingsProblem(newFolder(), boxOptions(...words), { isDurable: true })).toContain(text);
  // The flag no longer counts once the site has been switched off.
  const options = boxOptions("--durable", ...words);
  expect(settingsProblem(newFolder(), options, { modeVersion: 2 })).toBeUndefined();
  expect(argumentsOf(newFolder(), options, options.port)).toContain("--appendonly");
});
