import { expect, test } from "bun:test";
import { Configuration } from "../../../src/config/configuration.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { startProblems } from "../../../src/config/unsupported-settings.ts";
import { configEnvironment } from "../../../src/io/files/disk.ts";
import { localLogin } from "../../../src/node/access/local-users.ts";
import { clusterOptions } from "../../../src/node/cluster/options.ts";

function load(options: string): Configuration {
  const environment = configEnvironment(() => true);
  const configuration = new Configuration({ directory: "/" }, { environment });
  expect(loadConfiguration(configuration, { options })).toBeUndefined();
  return configuration;
}

const loopback = "cluster-plain-port 6380\ncluster-plain-loopback-user app";

test.each([
  ["cluster-plain-socket-user app", "needs cluster-plain-socket"],
  ["cluster-plain-socket-group app", "needs cluster-plain-socket"],
  ["cluster-plain-socket-permissions 600", "needs cluster-plain-socket"],
  ["cluster-plain-socket s\ncluster-plain-socket-user atoll-node", "reserved for the nodes"],
  ["cluster-plain-socket s\ncluster-plain-loopback-user app", "needs cluster-plain-port"],
  [`${loopback}\nbind 192.0.2.1`, "needs a loopback address"],
])("%j stops the start", (options, reason) => {
  expect(startProblems(load(options)).join()).toContain(reason);
});

test.each(["*", "0.0.0.0", "192.0.2.1 -::1"])("bind %s allows a loopback user", (bind) => {
  expect(startProblems(load(`${loopback}\nbind ${bind}`))).toEqual([]);
});

test.each([
  ["127.0.0.1:1", "127.0.0.2:2", "app"],
  ["[::1]:1", "[::1]:2", "app"],
  ["192.0.2.1:1", "127.0.0.1:2", undefined],
  ["127.0.0.1:1", "192.0.2.1:2", undefined],
  ["192.0.2.1:1", "192.0.2.1:2", undefined],
])("a connection from %s to %s is logged in as %p", (remoteAddress, localAddress, user) => {
  const node = { configuration: load(loopback), access: { user: () => ({ isEnabled: true }) } };
  expect(localLogin(node, { remoteAddress, localAddress })?.user).toBe(user);
  expect(localLogin(node, { remoteAddress, localAddress, unixSocket: true })).toBeUndefined();
});

test("the socket makes replicas vote, as a plain port does", () => {
  expect(clusterOptions(load("cluster-plain-socket s")).asksForVotes).toBe(true);
});

test("CONFIG REWRITE keeps the lines of the file, and stores no such argument", () => {
  const file = "cluster-plain-socket s\n";
  const text = rewriteConfiguration(file, load(`${file}${loopback}\ncluster-sentinel-port 1`));
  expect(text).toStartWith(file);
  expect(text).not.toMatch(/loopback-user|sentinel-port/);
});
