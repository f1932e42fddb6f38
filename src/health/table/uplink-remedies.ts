/** The templates of the remedies for the causes in `uplink-causes.ts`. Each is a clause without a full stop. */

export const uplinkRemedies = {
  "create-centre-user": "create the site's user on every node of the centre",
  "announce-centre-ip":
    "if the centre announces this address by mistake, set `cluster-announce-ip` there",
  "announce-centre-name":
    "set `cluster-announce-hostname` and `cluster-preferred-endpoint-type hostname` there",
  "name-data-node": "give the address of the primary or of one of its replicas instead",

  "grant-role": "to find its primary, the site's user needs the right `+role`",
  "grant-xtrim": "the site's user needs the right `+xtrim`",
  "grant-checkpoints":
    "to let the uplink store its progress in a hash instead, \
give the site's user `~atoll-uplink:* +hgetall +hset +hdel +touch` and restart the uplink",
  "grant-clock": "give the user there `+time +ts.info +ts.alter +ts.range`",
  "delete-future-samples":
    "correct the clock that is wrong; if it was not the centre's, run `TS.DEL {key} FROM +` there, \
where FROM is the first wrong timestamp",
  "grant-retention": "give the user there `+ts.info +ts.alter +ts.range`",

  "skip-entry":
    "skip the entry with `atoll uplink skip --only={key} --id={id}` (outside a box, add the uplink's arguments)",
  "delete-entry": "delete it for good with `XDEL {key} {id}` at the site",
  "enlarge-centre":
    "raise `maxmemory` at the centre if its machine has room, and restart the uplink",

  "stop-centre-evictions": "set `maxmemory-policy noeviction` at the centre",
  "resend-evicted":
    "set `maxmemory-policy noeviction` at the centre, and run `MULTI`, `RENAMENX {key} {spare}`, \
`DEL {hash}` and `EXEC` there to get what the site still has (consumer groups must be created again)",
  "resend-renumbered":
    "if a clock was wrong, run `MULTI`, `RENAMENX {key} {spare}`, \
`DEL {hash}` and `EXEC` there to get what the site still has (consumer groups must be created again)",
  "accept-centre-loss": "accept the loss with `HSET {hash} accepted 1` there",
  "read-manual":
    "see {code} in the manual's list of causes for commands that are too long for this report",
  "examine-centre":
    "check whether the centre evicts keys, is flushed, or restarts without its data",
  "recheck-keys": "restart the uplink to check them now",

  "own-prefix": "give each site its own `--prefix` (`uplink-prefix` on a box)",
  "accept-site":
    "if only one site has the prefix now, accept it with `HDEL {key} owner rival` at the centre",
  "accept-any-site":
    "if this happens after every restart, turn the check off with `HSET {key} owner any` there",
  "grant-losses": "give the site's user `~atoll-uplink:* +hgetall +hset +hdel`",
  "compare-clocks": "check the time on both machines, and correct the one that is wrong",
  "narrow-patterns": "leave the keys of other sites out of `--keys` (`uplink-keys` on a box)",
  "split-patterns": "for several patterns, give `--keys` once for each",
  "correct-maxlen": "if the limit is wrong, correct `--centre-maxlen` (`uplink-maxlen` on a box)",
  "correct-retention":
    "if the limit is wrong, correct `--centre-retention` (`uplink-retention` on a box)",

  "start-workers": "start the workers",
  "give-up-pending":
    "give up the abandoned entries that `XPENDING {key} GROUP - + 100` lists with `XACK {key} GROUP ID` there",
  "delete-centre-group": "delete an unused group with `XGROUP DESTROY {key} GROUP` there",
  "choose-outbox-keys":
    "name only the queues with `--outbox-keys` (`uplink-outbox-keys` on a box), \
so that other streams keep their entries",
  "persist-centre":
    "run `CONFIG SET appendonly yes appendfsync everysec` on each node of the centre, \
and then add both settings to its configuration",
  "grant-waitaof": "give the user there `+waitaof +wait +info`",
  "upgrade-centre": "use Redis 7.2 or later, Valkey or Atoll as the centre, without a proxy",
  "repair-centre-disk":
    "check the centre's disk and replicas, and that it has `appendfsync everysec` or stricter",
  "trust-centre":
    "accept that the centre can lose deleted entries with `--outbox-trust-centre` \
(`uplink-outbox-trust-centre` on a box)",
  "remove-former-centre":
    "if that address is no longer used, run `atoll uplink remove --outbox-of={centre}` (outside a box, \
add the running uplink's arguments)",
  "remove-former-uplink":
    "if that prefix is no longer used, run `atoll uplink remove --prefix={prefix}` with that uplink's other arguments",
  "delete-former-outbox":
    "give up its unsent entries of this stream with `XGROUP DESTROY {key} {group}` at the site",
} as const;
