/** The replication section of INFO, and the reply to ROLE. */
import { describe, expect, test } from "bun:test";
import { primary } from "../../support/replication/replica-stages.ts";
import { Transcript } from "../../support/replication/transcript.ts";

describe("INFO and ROLE", () => {
  test("a new primary", () => {
    const node = new Transcript();
    expect(node.core.infoReplication(node.nowMs).split("\r\n")).toEqual([
      "# Replication",
      "role:master",
      "connected_slaves:0",
      "master_failover_state:no-failover",
      `master_replid:${node.core.replid}`,
      `master_replid2:${"0".repeat(40)}`,
      "master_repl_offset:0",
      "second_repl_offset:-1",
      "repl_backlog_active:0",
      "repl_backlog_size:1048576",
      "repl_backlog_first_byte_offset:0",
      "repl_backlog_histlen:0",
      "",
    ]);
    expect(node.core.role()).toEqual({ role: "master", offset: 0, replicas: [] });
  });

  test("a replica that never reached its primary", () => {
    const node = new Transcript({ primary });
    expect(node.core.infoReplication(node.nowMs).split("\r\n").slice(1, 13)).toEqual([
      "role:slave",
      "master_host:10.0.0.1",
      "master_port:6379",
      "master_link_status:down",
      "master_last_io_seconds_ago:-1",
      "master_sync_in_progress:0",
      "slave_read_repl_offset:1",
      "slave_repl_offset:1",
      "master_link_down_since_seconds:-1",
      "slave_priority:100",
      "slave_read_only:1",
      "replica_announced:1",
    ]);
    expect(node.core.role()).toEqual({ role: "slave", ...primary, state: "connect", offset: -1 });
  });
});
