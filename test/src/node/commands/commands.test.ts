/** A short conversation with each family of host commands. `test/compat` compares their replies with redis-server's. */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

/** Commands, each with its reply or a pattern for it. Line ends are written as spaces. */
const conversations: Record<string, [command: string, reply: string | RegExp][]> = {
  ACL: [
    ["ACL SETUSER ann on >pw ~a* +get +acl", "+OK"],
    ["ACL USERS", "*2 $3 ann $7 default"],
    ["ACL DRYRUN ann GET b", /no permissions to access the 'b' key/],
    ["AUTH ann pw", "+OK"],
    ["ACL WHOAMI", "$3 ann"],
    ["ACL DELUSER default", "-ERR The 'default' user cannot be removed"],
  ],
  "CLIENT SETNAME": [
    ['CLIENT SETNAME "a b"', /^-ERR Client names cannot contain spaces/],
    ["CLIENT SETNAME a~b", "+OK"],
    ["CLIENT GETNAME", "$3 a~b"],
  ],
  "CLIENT TRACKING": [
    ["CLIENT GETREDIR", ":-1"],
    ["CLIENT TRACKING on PREFIX a", "-ERR PREFIX option requires BCAST mode to be enabled"],
    ["CLIENT TRACKING on OPTIN", "+OK"],
    ["CLIENT CACHING yes", "+OK"],
    ["CLIENT TRACKINGINFO", /\$2 on \$5 optin \$11 caching-yes \$8 redirect :0/],
  ],
  "EVAL and SCRIPT": [
    ['SCRIPT LOAD "return 1"', "$40 e0e1f9fabfc9d4800c877a703b823ac0578ff8db"],
    ["EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0", ":1"],
    ["SCRIPT FLUSH", "+OK"],
    ["EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0", /^-NOSCRIPT/],
    ['EVAL "return 1" 2 k', "-ERR Number of keys can't be greater than number of args"],
  ],
  "FCALL and FUNCTION": [
    [
      `FUNCTION LOAD "#!lua name=lib\\nredis.register_function('f', function(keys) return keys[1] end)"`,
      "$3 lib",
    ],
    ["FCALL f 1 key", "$3 key"],
    ["FCALL_RO f 1 key", /^-ERR Can not execute a script with write flag/],
    ["FUNCTION DELETE lib", "+OK"],
    ["FCALL f 0", "-ERR Function not found"],
  ],
  INFO: [
    ["INFO nosuch", "$0"],
    ["INFO KEYSPACE cluster", /^\$\d+ # Cluster cluster_enabled:0 {2}# Keyspace$/],
  ],
  LATENCY: [
    ["LATENCY DOCTOR", /latency-monitor-threshold/],
    ["LATENCY LATEST", "*0"],
  ],
  MEMORY: [
    ["MEMORY USAGE k", "$-1"],
    ["SET k v", "+OK"],
    ["MEMORY USAGE k SAMPLES -1", "-ERR syntax error"],
    ["MEMORY STATS", /\$4 db\.0 .* keys\.count :1 /],
    ["MEMORY DOCTOR", /too little for a diagnosis/],
  ],
  MODULE: [["MODULE LIST", /^\*3\s.*ReJSON.*timeseries.*bf/s]],
  PUBSUB: [
    ["HELLO 3", /proto :3/],
    ["SUBSCRIBE a b", ">3 $9 subscribe $1 a :1 >3 $9 subscribe $1 b :2"],
    ["PUBSUB CHANNELS a*", "*1 $1 a"],
    ["UNSUBSCRIBE a", ">3 $11 unsubscribe $1 a :1"],
    ["PUBSUB NUMSUB a b", "*4 $1 a :0 $1 b :1"],
  ],
  "replication and cluster": [
    ["REPLICAOF NO ONE", "+OK"],
    ["FAILOVER", "-ERR FAILOVER requires connected replicas."],
    ["CLUSTER INFO", "-ERR This instance has cluster support disabled"],
  ],
};

test.each(Object.entries(conversations))("%s", (_, conversation) => {
  const { say } = linkClient(wholeNode());
  for (const [command, expected] of conversation) {
    const reply = say(command).replaceAll("\r\n", " ").trimEnd();
    if (typeof expected === "string") expect(reply, command).toBe(expected);
    else expect(reply, command).toMatch(expected);
  }
});
