/**
 * A resting box does not poll, and notices a change only if its node increments a change counter. These tests check
 * that the counter covers what the box reports.
 */
import { expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../../build/tools.ts";
import { NodeLink } from "../../../../src/box/node-link.ts";
import { uptimeMs } from "../../../../src/io/process/uptime.ts";
import { essenceOf, reportOf } from "../../../../src/keeper/report.ts";
import { UNFINISHED_KEY, wordsOfInstructions } from "../../../../src/resp/site-instructions.ts";
import { nodesPassword, nodesUser } from "../../../../src/secret/derived.ts";
import { newSecretText } from "../../../../src/secret/secret.ts";
import { readSecrets } from "../../../../src/secret/secret-file.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { folders } from "../../../support/site/box-folder.ts";

const newFolder = folders();
const source = (path: string): string => readFileSync(join(root, "src", path), "utf8");

/** For each expression in reported-facts.ts: the fields of INFO that cannot change the report unless it changes too. */
const fieldsByFact = {
  "configuration.changeCount": `aof_enabled maxmemory_policy maxclients cluster_keeper_paused compare_enabled
    cluster_plain_port cluster_site_key_events cluster_site_tls cluster_site_config_differs
    cluster_site_databases cluster_site_replicas_min cluster_site_sentinel_port cluster_site_prefers_asynchronous`,
  "access.changeCount": "cluster_plain_unusable_users",
  "layoutChanges,": "cluster_state role master_host master_port",
  "hasVote,": "cluster_site_has_vote",
  "keepsVoters,": "cluster_site_keeps_voters",
  "voterCount,": "cluster_site_voters",
  "forcedCount,": "cluster_site_forced_failovers",
  "currentIds.join": "cluster_site_current_replicas",
  "unansweredIds?.join": "cluster_site_unanswered_nodes",
  "config.version": "cluster_site_config_version",
  "site.refusal": "cluster_site_refusal",
  "isLoading,": "loading",
  "replication.linkUp": "master_link_status master_sync_in_progress",
  "replication.missingData": "replica_lacks_data",
  "clients.connectionCount": "connected_clients connected_slaves cluster_connections",
  "typeOf(0, unfinishedKey)": "restore_is_unfinished",
  "appendOnly.isSyncSlow": "aof_pending_bio_fsync",
  "room.missingBytes": "aof_rewrite_missing_bytes",
  "record.isInDoubt": "files_may_lack_writes",
  "comparison.core.last": "compare_last_time compare_versions compare_repaired_node",
  "comparison.core.differingIds": "compare_differing_nodes",
  "comparison.core.isOverdue": "compare_overdue compare_failure",
  "fileCheck.core.damagedFiles": "file_check_damaged_files",
  "fileCheck.core.isOverdue": "file_check_overdue",
  "fileCheck.core.isDiskBad": "file_check_bad_disk",
  "secretState()":
    "cluster_bus_secret_file_status cluster_certificate_state cluster_certificate_end",
};
/** These are drifting figures, belong to the heartbeat itself, or are read but not reported. */
const otherFields = `used_memory maxmemory master_repl_offset hidden_series hidden_series_example cluster_site_changes
  cluster_site_heartbeat_fd compare_in_progress compare_functions_differ file_check_in_progress
  file_check_last_time file_check_damage_found file_check_last_damage file_check_failure`;

test("each field of INFO that a box reads has a fact that its node watches", () => {
  const linkSource = source("box/node-link.ts");
  const readers = [...linkSource.matchAll(/"\.\.\/(resp\/.*\.ts)"/g)].map(([, path]) =>
    source(path),
  );
  const calls = [linkSource, ...readers].join().matchAll(/info(?:Number|Text)\(info, "(\w+)"/g);
  const known = [...Object.values(fieldsByFact), otherFields].join(" ").split(/\s+/);
  const read = [...calls].map(([, name]) => name);
  expect(read).toContain("file_check_overdue");
  expect(read.filter((name) => !known.includes(name))).toEqual([]);
  const facts = source("node/cluster/reported-facts.ts");
  expect(Object.keys(fieldsByFact).filter((fact) => !facts.includes(fact))).toEqual([]);
});

test("a node counts each change of its report without being asked, and ignores traffic", async () => {
  const directory = newFolder();
  const file = join(directory, "site.key");
  writeFileSync(file, newSecretText(), { mode: 0o600 });
  const login = { user: nodesUser, password: nodesPassword(readSecrets(file).secrets, "abc") };
  const site = "--cluster-enabled yes --cluster-secret-users yes --cluster-bus-site abc";
  const args = [...site.split(" "), "--cluster-bus-secret-file", file];
  const server = await startServer({ args, directory, env: { ATOLL_BOX: "1" } });
  const link = new NodeLink({ host: "127.0.0.1", port: server.port, directory }, () => login);
  const report = async () =>
    essenceOf(reportOf(await link.poll(server.pid))) +
    (await link.call("ACL", "LIST")).items.length;
  const run = (text: string) => () => link.call(...text.split(" "));
  const changes = async (act: () => unknown): Promise<void> => {
    const before = await report();
    await act();
    await until(() => link.page.changeCount > link.changeCount, 20_000);
    expect(await report()).not.toBe(before);
  };
  try {
    const bootMs = Math.round(Date.now() - uptimeMs());
    const instructions = wordsOfInstructions({
      health: { level: "healthy", causes: [], reason: "" },
      bootMs,
    });
    await changes(() => link.call("CLUSTER", "KEEPER", "healthy", "", ...instructions));
    await changes(run("CLUSTER ADDSLOTSRANGE 0 16383"));
    await until(async () => (await link.poll(server.pid)).isOk, 20_000);
    await changes(run("CONFIG SET cluster-keeper-paused yes"));
    await changes(run("ACL SETUSER newcomer"));
    await changes(run("ACL DELUSER newcomer"));
    await changes(run(`SET ${UNFINISHED_KEY} 1`));
    await changes(run(`DEL ${UNFINISHED_KEY}`));
    await changes(run("CLIENT PAUSE 100000 WRITE"));
    await changes(run("CLIENT UNPAUSE"));

    await run("CONFIG SET maxmemory 20mb")();
    const before = [await report(), link.changeCount];
    await run("SETRANGE small 2000000 x")();
    expect([await report(), link.changeCount]).toEqual(before);
    await changes(run("SETRANGE large 30000000 x"));
    await changes(() => rmSync(file));

    const other = new NodeLink({ host: "127.0.0.1", port: server.port, directory }, () => login);
    await other.call("CLUSTER", "KEEPER", "healthy", "", ...instructions);
    await until(() => link.page.changeCount > link.changeCount, 20_000);
    other.close();
    await link.call("CLUSTER", "KEEPER", "healthy", "", ...instructions);
    await report();

    link.close();
    await until(() => link.page.changeCount > link.changeCount, 20_000);
  } finally {
    link.close();
    await server.stop();
  }
});
