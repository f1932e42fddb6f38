/** The built-in modules, where programs look for them. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Shared } from "../../../support/servers/shared-server.ts";

const names = ["ReJSON", "timeseries", "bf"];
const shared = new Shared({ config: 'loadmodule "/no such/rejson.so"\n'.repeat(2) });

test.each([
  ["7.0.15", false],
  ["7.2.0", true],
  ["7.4.0", true],
])("as version %s, the modules are announced: %p", async (version, isShown) => {
  await shared.client.must("CONFIG", "SET", "reported-redis-version", version);
  const list = isShown
    ? names.map((name) => ["name", name, "ver", 80800, "path", "", "args", []])
    : [];
  expect(await shared.call("MODULE", "LIST")).toEqual(list);
  expect((await shared.call("HELLO")).slice(-2)).toEqual(["modules", list]);
  expect(await shared.call("INFO", "modules")).toMatch(
    new RegExp(
      `^# Modules\r\n${list.map(([, name]) => `module:name=${name},ver=80800,.*\r\n`).join("")}$`,
    ),
  );
  for (const category of ["json", "timeseries", "bloom"])
    expect((await shared.call("ACL", "CAT")).includes(category)).toBe(isShown);
  for (const name of names)
    expect(await shared.fails("MODULE", "UNLOAD", name)).toContain(
      isShown ? "can't unload" : "no such module",
    );
  expect(await shared.call("JSON.SET", "k", "$", "1")).toBe("OK");
});

test("COMMAND LIST finds the commands by their module", async () => {
  const list = (...filter: string[]) => shared.call("COMMAND", "LIST", "FILTERBY", ...filter);
  expect(await list("MODULE", "ReJSON")).toEqual(await list("PATTERN", "json.*"));
  expect(await list("MODULE", "timeseries")).toEqual([
    ...(await list("PATTERN", "ts.*")),
    "timeseries.refreshcluster",
  ]);
  expect(await list("MODULE", "bf")).toEqual(await list("PATTERN", "bf.*"));
});

test("the command that set-up scripts send to a cluster with time series is accepted", async () => {
  expect(await shared.call("timeseries.REFRESHCLUSTER")).toBe("OK");
});

test("the log says that the file is not loaded", () => {
  expect(shared.server.log).toContain("'loadmodule /no such/rejson.so': the file is not loaded");
});

test("CONFIG REWRITE keeps the line that Redis would need, once", async () => {
  await shared.client.must("CONFIG", "REWRITE");
  const text = readFileSync((await shared.info("server")).get("config_file"), "utf8");
  expect(text.match(/^loadmodule.*/gm)).toEqual(['loadmodule "/no such/rejson.so"']);
});
