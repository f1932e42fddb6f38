import { expect, test } from "bun:test";
import { hashOf } from "../../../../src/acl/user.ts";
import { explainDirective, explainUser } from "../../../../src/box/share/origins.ts";
import { reportedSettings } from "../../../../src/box/share/overview.ts";

const own = {
  values: { hz: "30", timeout: "5", "http-token": "hunter2", requirepass: "hunter2" },
  userNames: [],
};
const ownSettings = reportedSettings(own, { serverArguments: ["--timeout", "5"], port: 7000 });
const box = { ownSettings, ownUsers: [], nodes: [{ site: { configVersion: "2" } }] };
const site = {
  text: "hz 20\nmaxclients 500\ntcp-backlog 99\nuser app on",
  version: "2",
  defaults: "appendonly yes\nbackup-configuration yes",
  nextSettings: [],
};

test.each([
  ["tcp-keepalive", "300", "default"],
  ["maxmemory", "0", "default; the box chooses the limit"],
  ["appendonly", "yes", "site default"],
  ["maxclients", "500", "shared configuration"],
  ["hz", "30", "site.conf"],
  ["timeout", "5", "command line"],
  ["port", "7001", "atoll up"],
  ["hz", "20", "CONFIG SET, instead of 30 (site.conf)"],
  [
    "tcp-backlog",
    "511",
    "an earlier setting; needs atoll restart to get 99 (shared configuration)",
  ],
])("%s %s comes from: %s", (name, value, origin) => {
  expect(explainDirective(site, box, name, value)).toEqual({ value, origin });
});

test("an edited site.conf and an outdated text are named", () => {
  expect(explainDirective(site, { ...box, isOwn: true }, "hz", "30").origin).toContain(
    "needs atoll restart",
  );
  expect(explainDirective({ ...site, version: "3" }, box, "maxclients", "9").origin).toMatch(
    /^unknown.*another version/,
  );
});

test("no secret is reported or shown", () => {
  expect(JSON.stringify(ownSettings)).not.toContain("hunter2");
  expect(explainDirective(site, box, "http-token", "hunter2")).toEqual({
    value: "(hidden)",
    origin: "site.conf",
  });
  expect(explainDirective(site, box, "syslog-ident", "redis://a:b@c").value).toBe("(hidden)");
  expect(explainUser(site, box, "default", `on #${hashOf("x")} +get`)).toEqual({
    value: "on #(hidden) +get",
    origin: "site.conf",
  });
});
