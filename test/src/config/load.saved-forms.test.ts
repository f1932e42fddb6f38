/** Configurations as people save and type them. */
import { describe, expect, test } from "bun:test";
import { redactedError } from "../../../src/config/advice.ts";
import { parseCommandLine } from "../../../src/config/command-line.ts";
import { findDirective } from "../../../src/config/directives.ts";
import { loadFailureText } from "../../../src/config/errors.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { bytesOf, savedForms, utf16 } from "../../support/samples/saved-forms.ts";
import { newConfiguration } from "./fake-environment.ts";

type Files = Readonly<Record<string, string>>;

function load(text: string, files: Files = {}, words: readonly string[] = []) {
  const configuration = newConfiguration({ "/etc/c": text, ...files });
  const { options } = parseCommandLine(words.map(bytesOf));
  const failure = loadConfiguration(configuration, { path: "/etc/c", options });
  const message = failure === undefined ? "" : loadFailureText(failure).text;
  return { configuration, message, warnings: configuration.loadWarnings };
}

describe("the same result as from a clean file", () => {
  const password = bytesOf("pä😀à");
  const clean = `#${bytesOf("配置")}\nrequirepass "${password}"\nsave 9 1\nsave 5 6\n#it's\nport 7001\n`;
  const settings = ({ configuration }: Pick<ReturnType<typeof load>, "configuration">) => [
    ...(["requirepass", "save", "port"] as const).map((name) => configuration.text(name)),
    ...configuration.loadWarnings,
  ];
  const expected = [password, "9 1 5 6", "7001"];

  test.each(savedForms)("%s", (_, save) => {
    const saved = save(clean);
    expect(settings(load(saved))).toEqual(expected);
    expect(settings(load("include /etc/d", { "/etc/d": saved }))).toEqual(expected);
    const configuration = newConfiguration();
    expect(loadConfiguration(configuration, { standardInput: saved })).toBeUndefined();
    expect(settings({ configuration })).toEqual(expected);
    const lines = (text: string) => rewriteConfiguration(text, configuration).split(/\n+/);
    expect(lines(saved).filter(Boolean)).toEqual(lines(clean).filter(Boolean));
  });

  test("CR in a file to which a program has appended lines", () => {
    expect(settings(load(`${clean.replaceAll("\n", "\r")}\nhz 20\n`))).toEqual(expected);
    expect(load("# ours\r  requirepass x\n").configuration.get("requirepass")).toBe("x");
  });

  test("a file's last line does not continue in the next file", () => {
    const files = { "/etc/d/1.conf": "# the end", "/etc/d/2.conf": "requirepass x" };
    expect(load("include /etc/d/*.conf", files).configuration.get("requirepass")).toBe("x");
  });

  test("errors have the editor's line number", () => {
    for (const end of ["\r", "\r\n", "\r\r\n"]) {
      expect(load(["# a", "", "port x", ""].join(end)).message).toContain("at line 3\n");
    }
  });
});

test("a CR that a script has inserted with a value is no line end, and other encodings keep their bytes", () => {
  const { configuration, warnings } = load(
    'replicaof h\r 1\r\nrequirepass "a\rb"\nmasterauth \xe9\xb0\xa0\xff\n',
  );
  expect(configuration.text("replicaof")).toBe("h 1");
  expect(configuration.get("requirepass")).toBe("a\rb");
  expect(configuration.get("masterauth")).toBe("\xe9\xb0\xa0\xff");
  expect(warnings).toEqual([]);
});

test("a zero byte hides no text", () => {
  expect(load("# a\0\nrequirepass x\n\0\0\0").configuration.get("requirepass")).toBe("x");
  expect(load(`port 1\n${utf16("# a\r\nrequirepass x\r\n")}`).message).toMatch(/line 2.*UTF-16/s);
  expect(load("port 1\n\0\0requirepass x\n").message).toContain("text after a zero byte");
});

test("a path with the characters of a pattern is read, or stops the start", () => {
  const configuration = newConfiguration({
    "/etc/[a]/c": "include /etc/[a]/d",
    "/etc/[a]/d": "hz 7",
  });
  expect(loadConfiguration(configuration, { path: "/etc/[a]/c" })).toBeUndefined();
  expect(configuration.get("hz")).toBe(7);
  expect(loadConfiguration(newConfiguration(), { path: "/etc/*.conf" })).toMatchObject({
    code: "unreadable",
  });
});

test.each([
  ["port 7000 //why", "comment after the value"],
  ["port 7000 # it’s free", "comment after the value"],
  ["port 7000 # it's free", "comment after the value"],
  ["appendonly yes;", "comment after the value"],
  ["save 900 1#why", "comment after the value"],
  ["requirepass hunter2 # ours", "comment after the value"],
  ["save “”", "typographic quotes"],
  ["requirepass “my hunter2”", "typographic quotes"],
  ["include “/etc/d”", "typographic quotes"],
  ["port\u00a07000", "no-break space"],
  ["\u3000port 7000", "special space"],
  ["bind\u00a0127.0.0.1 ::1", "no-break space"],
  ["requirepass\u00a0my.hunter2", "no-break space"],
  ["port 7000\u200b", "invisible character"],
  ["\x1b[1mport 7000\x1b[0m", "color codes"],
  ["cluster–enabled yes", "typographic dash"],
  ["replicaof=127.0.0.1 7000", "no = or : ('replicaof value')"],
  ["requirepass=my.hunter2", "no = or :"],
  ["port = 7000", "no = or :"],
  ["port: 7000", "no = or :"],
  ["127.0.0.1 7000", "Bad directive"],
  ["requirepas hunter2", "Did you mean 'requirepass'?"],
  ["prot 7000", "Did you mean 'port'?"],
  ["cluster_node_timeout 5", "Did you mean 'cluster-node-timeout'?"],
  ["--port 7000", "Did you mean 'port'?"],
  ["inlcude /etc/d", "Did you mean 'include'?"],
  ["user ann >hunter2 bad", "'user ann >(redacted)'"],
])("%j stops the start and names the cause", (line, cause) => {
  const { message } = load(bytesOf(`# “ours”\n${line}\n`));
  expect(message).toContain(cause);
  expect(message).toContain("line 2");
  expect(message).not.toContain("hunter2");
});

test("the word that a user's line is blamed for is shown, unless it may be part of a password", () => {
  const blamed = (line: string, argument: string) =>
    redactedError(line, { code: "user-declaration", argument, reason: "" });
  expect(blamed("user a >my pass on", "pass")).toMatchObject({ argument: "(redacted)" });
  expect(blamed("user a <pass on", "<pass")).toMatchObject({ argument: "(redacted)" });
  expect(blamed("user a >x db=1", "db=1")).toMatchObject({ argument: "db=1" });
  expect(blamed("user a >x on allkyes", "allkyes")).toMatchObject({ argument: "allkyes" });
});

test("a name that resembles none gets no suggestion, nor does a right one", () => {
  for (const line of ["frobnicate 1", "include a b"]) {
    expect(load(line).message).toEndWith("Bad directive or wrong number of arguments\n");
  }
});

test.each([
  [bytesOf("“hunter2”"), "typographic quotes"],
  [bytesOf("hunter2\u00a0"), "no-break space"],
  ["#hunter2", "comment"],
])("the password %j keeps its meaning, with a warning", (password, cause) => {
  const { configuration, warnings } = load(`\nrequirepass ${password}\n`);
  expect(configuration.get("requirepass")).toBe(password);
  expect(warnings).toEqual([
    expect.stringMatching(new RegExp(`^WARNING: line 2 of /etc/c .*${cause}`)),
  ]);
  expect(warnings[0]).not.toContain("hunter2");
  expect(load(`requirepass "${password}"`).warnings).toEqual([]);
});

test("ordinary lines get no warning", () => {
  const lines = [
    "requirepass a#b//c;",
    "pidfile //run/pid",
    `user a #${"0a".repeat(32)}`,
    "masterauth voilà",
  ];
  expect(load(bytesOf(lines.join("\n")))).toMatchObject({ message: "", warnings: [] });
});

test.each(["json.limit 3", "lua-replicate-commands yes", "include /etc/none/*.conf"])(
  "%j is reported as without effect",
  (line) => {
    const warnings = [expect.stringContaining("line 1 of /etc/c has no effect")];
    expect(load(line)).toMatchObject({ message: "", warnings });
  },
);

test.each([
  ["--prot 7000", "Did you mean '--port'?"],
  ["--port x", "couldn't be parsed into an integer"],
  ["--port=7000", "no = or : ('--port value')"],
  ["--replicaof=127.0.0.1 7000", "no = or :"],
  ["-p 7000", "two dashes"],
  ["--port 7000 redis.conf", "Only the first argument"],
  ["--hz 5 –port 7000", "typographic dash"],
  ["--save “”", "typographic quotes"],
])("the options %j are not blamed on a file", (words, cause) => {
  const { message } = load("hz 5\n", {}, words.split(" "));
  expect(message).toStartWith("\n*** FATAL COMMAND LINE ERROR");
  expect(message).not.toContain("Reading the configuration file");
  expect(message).toContain(cause);
});

test("an option with typographic quotes gets a warning", () => {
  expect(load("", {}, ["--requirepass", "“a”", "--masterauth", "#b"]).warnings).toEqual([
    expect.stringContaining("the option --requirepass has typographic quotes"),
  ]);
});

/** With an effort that grows with the square, these would not end within the time limit of a test. */
describe("many lines", () => {
  const count = 60_000;
  const lines = (line: (i: number) => string) =>
    Array.from({ length: count }, (_, i) => line(i)).join("\n");

  test("of save extend one list, which is not that of the defaults", () => {
    const { configuration } = load("save 1 1");
    const points = configuration.get("save");
    configuration.load(findDirective("save")!, ["2", "2"]);
    expect(configuration.get("save")).toBe(points);
    expect(configuration.text("save")).toBe("1 1 2 2");
    expect(load("").configuration.get("save")).toHaveLength(3);
  });

  test("of user", () => {
    const { message } = load(`${lines((i) => `user u${i} on`)}\nuser u5 off`);
    expect(message).toMatch(/at line 60001.*Duplicate user/s);
  });

  test("of rename-command", () => {
    const text = lines((i) => `rename-command ${i === 0 ? "get" : `g${i - 1}`} g${i}`);
    expect(load(text).configuration.fileOnly.renames).toHaveLength(count);
  });

  test("and long runs of blanks", () => {
    expect(load(`hz${" ".repeat(500_000)}7 //why`).message).toContain("comment");
  });
});
