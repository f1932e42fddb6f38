import { describe, expect, test } from "bun:test";
import { findDirective } from "../../../src/config/directives.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { newConfiguration, prefix, reply } from "./fake-environment.ts";

describe("CONFIG SET of several", () => {
  test("sets all or none", () => {
    const configuration = newConfiguration();
    expect(reply(configuration.set(["timeout", "5", "hz", "20"]))).toBe("OK");
    expect(reply(configuration.set(["timeout", "9", "SLAVE-priority", "x"]))).toBe(
      `${prefix("slave-priority")}argument couldn't be parsed into an integer`,
    );
    expect(configuration.get("timeout")).toBe(5);
  });

  test("returns the names of changed directives", () => {
    const configuration = newConfiguration();
    const result = configuration.set(["timeout", "5", "hz", "10", "slave-read-only", "no"]);
    expect(result).toEqual({ ok: true, value: ["timeout", "replica-read-only"] });
  });

  test("refuses unknown names before it sets anything", () => {
    const configuration = newConfiguration();
    const refusals: [string[], string][] = [
      [["port", "1", "timeout"], "ERR syntax error"],
      [["foo", "1"], "ERR Unknown option or number of arguments for CONFIG SET - 'foo'"],
      [
        ["timeout", "5", "Foo", "1"],
        "ERR Unknown option or number of arguments for CONFIG SET - 'Foo'",
      ],
      [["timeout", "5", "Databases", "3"], `${prefix("Databases")}can't set immutable config`],
      [["timeout", "5", "timeout", "6"], `${prefix("timeout")}duplicate parameter`],
      [["dir", "/etc"], `${prefix("dir")}can't set protected config`],
      [["appendonly", "yes"], "LOADING Redis is loading the dataset in memory"],
    ];
    for (const [words, expected] of refusals) {
      expect(reply(configuration.set(words, { loading: true }))).toBe(expected);
      expect(configuration.get("timeout")).toBe(0);
    }
  });

  test("accepts a name and its alias together, as Redis does", () => {
    const configuration = newConfiguration();
    const words = ["slave-read-only", "yes", "replica-read-only", "no"];
    expect(reply(configuration.set(words))).toBe("OK");
    expect(configuration.get("replica-read-only")).toBe(false);
  });
});

test("protected directives can be allowed for all clients or for local ones", () => {
  const configuration = newConfiguration();
  configuration.overwrite("enable-protected-configs", "local");
  expect(reply(configuration.set(["dbfilename", "x"]))).toContain("can't set protected config");
  expect(reply(configuration.set(["dbfilename", "x"], { local: true }))).toBe("OK");
  expect(reply(configuration.set(["dir", "/nosuch"], { local: true }))).toBe(
    `${prefix("dir")}No such file or directory`,
  );
  expect(reply(configuration.set(["dir", "/etc"], { local: true }))).toBe("OK");
  expect(configuration.text("dir")).toBe("/etc");
});

test("file names that the next start would refuse are refused", () => {
  const configuration = newConfiguration();
  configuration.overwrite("enable-protected-configs", "yes");
  const set = (name: string) => reply(configuration.set(["dbfilename", name]));
  expect(set("x".repeat(256))).toBe(
    `${prefix("dbfilename")}dbfilename can't be longer than 255 bytes`,
  );
  expect(set("..")).toBe(`${prefix("dbfilename")}dbfilename can't be a path, just a filename`);
  expect(set("x".repeat(255))).toBe("OK");
});

test("a failed CONFIG SET of several also restores the working directory", () => {
  const configuration = newConfiguration();
  configuration.overwrite("enable-protected-configs", "yes");
  expect(configuration.set(["dir", "/etc", "timeout", "x"]).ok).toBe(false);
  expect(configuration.text("dir")).toBe("/data");
  expect(configuration.environment.changeDirectory("/data/nosuch").ok).toBe(false);
  expect(configuration.environment.readFile("x").ok).toBe(false);
});

test("listeners are called once per command, after all values are set", () => {
  const configuration = newConfiguration();
  const heard: unknown[] = [];
  configuration.onChange(["maxclients", "timeout"], (names) => {
    heard.push([names, configuration.get("maxclients"), configuration.get("timeout")]);
    return undefined;
  });
  configuration.set(["timeout", "5", "maxclients", "7", "hz", "11"]);
  configuration.set(["hz", "12"]);
  configuration.set(["timeout", "5"]);
  expect(heard).toEqual([[["timeout", "maxclients"], 7, 5]]);
});

test("when a listener refuses, all values are restored, and listeners called before are called again", () => {
  const configuration = newConfiguration();
  const heard: string[] = [];
  configuration.onChange(["timeout"], () => {
    heard.push(`timeout ${configuration.get("timeout")}`);
    return undefined;
  });
  configuration.onChange(["port"], () => {
    heard.push(`port ${configuration.get("port")}`);
    return configuration.get("port") === 1 ? "Unable to listen on this port." : undefined;
  });
  expect(reply(configuration.set(["port", "1", "timeout", "5"]))).toBe(
    `${prefix("port")}Unable to listen on this port.`,
  );
  expect(heard).toEqual(["timeout 5", "port 1", "timeout 0", "port 6379"]);
  expect(configuration.get("port")).toBe(6379);
});

test("overwrite checks the value and can set immutable directives", () => {
  const configuration = newConfiguration();
  expect(configuration.overwrite("replicaof", { host: "h", port: 3 }).ok).toBe(true);
  expect(configuration.text("replicaof")).toBe("h 3");
  expect(configuration.overwrite("replicaof", undefined).ok).toBe(true);
  expect(configuration.overwrite("port", 70000n).ok).toBe(false);
  expect(configuration.get("port")).toBe(6379);
});

test("passwords are marked for redaction", () => {
  for (const name of ["requirepass", "masterauth", "MASTERUSER"]) {
    expect(findDirective(name)?.directive.flags.sensitive).toBe(true);
  }
});

test("CONFIG SET splits at each single space, a file at any whitespace", () => {
  const configuration = newConfiguration({ "/etc/c": 'save "1  2"' });
  expect(loadConfiguration(configuration, { path: "/etc/c" })).toBeUndefined();
  expect(configuration.text("save")).toBe("1 2");
  expect(reply(configuration.set(["save", "1  2"]))).toBe(
    `${prefix("save")}Invalid save parameters`,
  );
});
