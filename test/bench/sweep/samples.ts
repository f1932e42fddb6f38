/**
 * A call of every command, for the sweep. Each is measured with values of a size and of ten times that.
 *
 *   $k      a key that holds the group's value        $e  one of its elements; another in each pass
 *   $other  a key with a value that overlaps by half  $i  the number of that element
 *   $new    a key or an element that does not exist   $v  a text of as many bytes as the size
 *   $n      the size                                  $many, $pairs  a tenth of the elements; each twice
 *   $result a key for what the call stores            $keys  a tenth as many keys as the size
 *   $dump   the value as DUMP returns it              $large a text of 80 times as many bytes as the size
 *
 * A call that begins with `-` changes the value, which is created anew for each round. With `!` it can run only once
 * for each key. Calls that are joined by `;` are measured together.
 */

export interface SampleGroup {
  /** Returns the commands that create the value of `size` elements from number `first` on. */
  readonly create?: (key: string, size: number, first: number) => string[][];
  /** Returns the commands that create what is no key, such as users. */
  readonly arrange?: (size: number) => string[][];
  /** Returns the commands that remove it again. */
  readonly tidy?: (size: number) => string[][];
  readonly isString?: boolean;
  readonly calls: string;
}

export const element = (number: number): string => `element:${String(number).padStart(5, "0")}`;

function numbers(size: number, first: number): number[] {
  return Array.from({ length: size }, (_, index) => first + index);
}

function filledWith(command: string, words: (number: number) => string[]): SampleGroup["create"] {
  return (key, size, first) => [[command, key, ...numbers(size, first).flatMap(words)]];
}

const hash = filledWith("HSET", (number) => [element(number), String(number)]);
const text = (bytes: number): SampleGroup["create"] => {
  return (key, size, first) => [
    ["SET", key, `${first}abcdefghi`.repeat(size * bytes).slice(0, size * bytes)],
  ];
};
const userNames = (size: number) => numbers(size / 20, 0).map((number) => `user:${number}`);
const userRules = (name: string) => `on >secret ~${name}:* &news +@read +@write -del`.split(" ");
const later = "4000000000";
const script = "return redis.call('ping')";
const sha1 = new Bun.CryptoHasher("sha1").update(script).digest("hex");

/** Commands that run before the first sample. */
export const preparation: readonly string[][] = [
  ["SCRIPT", "LOAD", script],
  [
    ...["FUNCTION", "LOAD"],
    "#!lua name=bench\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}",
  ],
  ["ACL", "SETUSER", "bench", "on", ">secret", "~*", "&*", "+@all"],
];

/** Calls that suit every type. */
const ofAnyType = `-COPY $k $new | !DEL $k | !UNLINK $k | DUMP $k | -RESTORE $new 0 $dump | MEMORY USAGE $k
  MEMORY USAGE $k SAMPLES 0`;

export const SAMPLES: Readonly<Record<string, SampleGroup>> = {
  string: {
    isString: true,
    create: text(1),
    calls: `-APPEND $k $v | GET $k | !GETDEL $k | -GETEX $k EX 1000 | GETRANGE $k 10 -10 | SUBSTR $k 10 -10
      -GETSET $k $v | LCS $k $other LEN | MGET $keys | -MSET $k $v $other $v | -MSETNX $new $v | -MSETEX 2 $k $v $other $v EX 1000
      -PSETEX $k 900000 $v | -SET $k $v | -SET $k $v EX 1000 | -SET $k $v IFEQ $v | -SETEX $k 1000 $v | -SETNX $new $v
      -SETRANGE $k 10 $v | STRLEN $k | DIGEST $k | -DELEX $k IFEQ $v | -DELIFEQ $k $v | ECHO $v | ${ofAnyType}`,
  },
  "large string": {
    create: text(80),
    calls: "GET $k | -SET $k $large | GETRANGE $k 10 -10 | MGET $k $other",
  },
  // Unlike the other texts, this one needs escapes in JSON, and is not ASCII.
  document: {
    create: (key, size) => [
      ["SET", key, '{"name":"Zoë","tags":["a","b"],"n":12},'.repeat(size * 2)],
    ],
    calls: "GET $k",
  },
  counter: {
    isString: true,
    create: (key) => [["SET", key, "1000"]],
    calls: `INCR $k | DECR $k | INCRBY $k 7 | DECRBY $k 7 | -INCRBYFLOAT $k 0.25 | -INCREX $k EX 1000
      EXISTS $keys | TOUCH $keys | TYPE $k | TTL $k | PTTL $k | EXPIRETIME $k | PEXPIRETIME $k | -EXPIRE $k 1000
      -PEXPIRE $k 900000 | -EXPIREAT $k ${later} | -PEXPIREAT $k ${later}000 | EXPIRE $k 1000 ; PERSIST $k | !MOVE $k 1
      !RENAME $k $new | !RENAMENX $k $new | OBJECT ENCODING $k | OBJECT IDLETIME $k | OBJECT REFCOUNT $k | RANDOMKEY
      DBSIZE | SCAN 0 COUNT $n | KEYS {t}key:1* | WATCH $keys ; UNWATCH | MULTI ; INCR $k ; EXEC | MULTI ; DISCARD
      SELECT 0 | SWAPDB 2 3 | SELECT 2 ; FLUSHDB ; SELECT 0`,
  },
  bitmap: {
    create: text(100),
    calls: `BITCOUNT $k | BITPOS $k 0 | GETBIT $k $i | -SETBIT $k $i 1 | -BITFIELD $k INCRBY u8 $i 1 GET i16 0
      BITFIELD_RO $k GET u8 $i | BITOP AND $result $k $other | BITOP NOT $result $k | BITOP ONE $result $k $other | ${ofAnyType}`,
  },
  list: {
    create: filledWith("RPUSH", (number) => [element(number)]),
    calls: `LINDEX $k $i | -LINSERT $k BEFORE $e $new | LLEN $k | LMOVE $k $k LEFT RIGHT | BLMOVE $k $k LEFT RIGHT 0
      RPOPLPUSH $k $k | BRPOPLPUSH $k $k 0 | -LMPOP 1 $k LEFT | -BLMPOP 0 1 $k LEFT | -LPOP $k | -RPOP $k | !LPOP $k $n
      -BLPOP $k 0 | -BRPOP $k 0 | LPOS $k $e | -LPUSH $k $new | -RPUSH $k $new | -LPUSHX $k $new | -RPUSHX $k $many
      LRANGE $k 0 -1 | -LREM $k 0 $e | -LSET $k $i $new | -LTRIM $k 1 -1 | SORT $k ALPHA | SORT_RO $k BY nosort GET missing:*
      ${ofAnyType}`,
  },
  hash: {
    create: hash,
    calls: `-HDEL $k $e | HEXISTS $k $e | HGET $k $e | HGETALL $k | -HINCRBY $k $e 1 | -HINCRBYFLOAT $k $e 0.25 | HKEYS $k
      HVALS $k | HLEN $k | HMGET $k $many | -HMSET $k $pairs | -HSET $k $e x | -HSET $new $pairs | -HSETNX $k $new x | HSTRLEN $k $e
      HRANDFIELD $k | HRANDFIELD $k 10 WITHVALUES | HSCAN $k 0 COUNT $n | -HEXPIRE $k 1000 FIELDS 1 $e
      -HGETDEL $k FIELDS 1 $e | -HGETEX $k EX 1000 FIELDS 1 $e | -HSETEX $k EX 1000 FIELDS 1 $e x | ${ofAnyType}`,
  },
  "expiring hash": {
    create: (key, size, first) => [
      ...hash(key, size, first),
      ["HEXPIREAT", key, later, "FIELDS", String(size), ...numbers(size, first).map(element)],
    ],
    calls: `HGET $k $e | HGETALL $k | HTTL $k FIELDS 1 $e | HPTTL $k FIELDS 1 $e | HEXPIRETIME $k FIELDS 1 $e
      HPEXPIRETIME $k FIELDS 1 $e | -HPERSIST $k FIELDS 1 $e | -HPEXPIRE $k 900000 FIELDS 1 $e | HRANDFIELD $k
      -HEXPIREAT $k ${later} FIELDS 1 $e | -HPEXPIREAT $k ${later}001 FIELDS 1 $e | ${ofAnyType}`,
  },
  set: {
    create: filledWith("SADD", (number) => [element(number)]),
    calls: `-SADD $k $new | -SADD $new $many | SCARD $k | SDIFF $k $other | SDIFFSTORE $result $k $other | SINTER $k $other
      SINTERCARD 2 $k $other | SINTERSTORE $result $k $other | SUNION $k $other | SUNIONSTORE $result $k $other
      SISMEMBER $k $e | SMISMEMBER $k $many | SMEMBERS $k | -SMOVE $k $other $e | -SPOP $k | !SPOP $k 50 | SRANDMEMBER $k
      SRANDMEMBER $k 10 | -SREM $k $e | SSCAN $k 0 COUNT $n | ${ofAnyType}`,
  },
  "set of integers": {
    create: filledWith("SADD", (number) => [String(number)]),
    calls: `-SADD $k -$i | SISMEMBER $k $i | SMEMBERS $k | SINTER $k $other | SUNIONSTORE $result $k $other | -SREM $k $i
      SORT $k DESC | SORT $k LIMIT 0 10 STORE $result | ${ofAnyType}`,
  },
  "sorted set": {
    create: filledWith("ZADD", (number) => [String(number + 0.5), element(number)]),
    calls: `-ZADD $k $i $new | ZCARD $k | ZCOUNT $k $i +inf | -ZINCRBY $k 7.25 $e | ZSCORE $k $e | ZMSCORE $k $many
      ZRANK $k $e | ZREVRANK $k $e | ZRANGE $k 0 -1 WITHSCORES | ZREVRANGE $k 0 9 | ZRANGEBYSCORE $k $i +inf LIMIT 0 10
      ZREVRANGEBYSCORE $k +inf $i | ZRANGESTORE $result $k 0 -1 | ZRANDMEMBER $k | ZRANDMEMBER $k 10 | ZSCAN $k 0 COUNT $n
      -ZREM $k $e | -ZREMRANGEBYRANK $k 0 1 | !ZREMRANGEBYSCORE $k 10 60 | -ZPOPMIN $k | -ZPOPMAX $k | -BZPOPMIN $k 0
      -BZPOPMAX $k 0 | -ZMPOP 1 $k MIN | -BZMPOP 0 1 $k MAX | ZDIFF 2 $k $other | ZDIFFSTORE $result 2 $k $other
      ZINTER 2 $k $other | ZINTERCARD 2 $k $other | ZINTERSTORE $result 2 $k $other | ZUNION 2 $k $other
      ZUNIONSTORE $result 2 $k $other | ${ofAnyType}`,
  },
  "sorted set by name": {
    create: filledWith("ZADD", (number) => ["0", element(number)]),
    calls: `ZLEXCOUNT $k [$e + | ZRANGEBYLEX $k [$e + LIMIT 0 10 | ZREVRANGEBYLEX $k + [$e | -ZREMRANGEBYLEX $k [$e [$e`,
  },
  geo: {
    create: filledWith("GEOADD", (number) => [
      String(13 + ((number * 37) % 100) / 100),
      String(52 + ((number * 61) % 103) / 103),
      element(number),
    ]),
    calls: `-GEOADD $k 13.4 52.5 $new | GEODIST $k $e ${element(0)} | GEOHASH $k $many | GEOPOS $k $many
      GEORADIUS $k 13.5 52.5 20 km | GEORADIUS_RO $k 13.5 52.5 20 km WITHDIST ASC | GEORADIUSBYMEMBER $k $e 20 km
      GEORADIUSBYMEMBER_RO $k $e 20 km WITHCOORD | GEOSEARCH $k FROMLONLAT 13.5 52.5 BYBOX 30 30 km COUNT 5
      GEOSEARCH $k BYPOLYGON 3 13.2 52.2 13.8 52.2 13.5 52.8 | GEOSEARCHSTORE $result $k FROMMEMBER $e BYRADIUS 20 km`,
  },
  hyperloglog: {
    create: (key, size, first) => [["PFADD", key, ...numbers(size * 10, first).map(element)]],
    calls: `-PFADD $k $new | PFCOUNT $k | -PFADD $k $new ; PFCOUNT $k | PFCOUNT $k $other | PFMERGE $result $k $other`,
  },
  // Half of the entries are pending.
  stream: {
    create: (key, size) => [
      ...numbers(size, 0).map((at) => [
        "XADD",
        key,
        `${at}-1`,
        "sensor",
        element(at),
        "at",
        `${at}`,
      ]),
      ["XGROUP", "CREATE", key, "group", "0"],
      ["XREADGROUP", "GROUP", "group", "ann", "COUNT", String(size / 2), "STREAMS", key, ">"],
    ],
    calls: `-XADD $k * sensor $e at $i | -XADD $k MAXLEN $n * sensor $e at $i | -XADD $k IDMP producer $new * sensor $e
      XLEN $k | XRANGE $k - + | XRANGE $k $i + COUNT 1 | XREVRANGE $k + - COUNT 10 | XREAD COUNT 10 STREAMS $k $i
      XREAD STREAMS $k + | -XDEL $k $i-1 | -XDELEX $k DELREF IDS 1 $i-1 | !XTRIM $k MAXLEN 50 | -XSETID $k 90000-1
      -XREADGROUP GROUP group bob COUNT 2 STREAMS $k > | XREADGROUP GROUP group ann STREAMS $k 0
      XREADGROUP GROUP group bob COUNT 10 CLAIM 0 STREAMS $k > | -XACK $k group $i-1 | -XACKDEL $k group IDS 1 $i-1
      -XNACK $k group FAIL IDS 1 $i-1 | -XCLAIM $k group bob 0 $i-1 | -XAUTOCLAIM $k group bob 0 0 COUNT 10
      XPENDING $k group | XPENDING $k group - + $n | XINFO STREAM $k | XINFO GROUPS $k | XINFO CONSUMERS $k group
      -XGROUP CREATE $k $new 0 | -XGROUP CREATECONSUMER $k group $new | !XGROUP DELCONSUMER $k group ann
      !XGROUP DESTROY $k group | -XGROUP SETID $k group $i | -XCFGSET $k IDMP-DURATION 200 | ${ofAnyType}`,
  },
  server: {
    calls: `PING | TIME | ROLE | LASTSAVE | INFO | INFO replication | HELLO 2 | AUTH bench secret | RESET | WAIT 0 0 | WAITAOF 0 0 0
      CLIENT ID | CLIENT SETNAME app | CLIENT GETNAME | CLIENT SETINFO LIB-NAME app | CLIENT INFO | CLIENT LIST | CLIENT CAPA x
      CLIENT KILL ID 999999 | CLIENT NO-EVICT off | CLIENT NO-TOUCH off | CLIENT REPLY on | CLIENT UNBLOCK 999999 | CLIENT UNPAUSE
      CLIENT TRACKING on OPTIN ; CLIENT CACHING yes ; CLIENT TRACKING off | CLIENT GETREDIR | CLIENT TRACKINGINFO
      COMMAND | COMMAND COUNT | COMMAND DOCS set | COMMAND INFO set | COMMAND LIST | COMMAND GETKEYS set k v
      COMMAND GETKEYSANDFLAGS set k v | CONFIG GET maxmemory | CONFIG GET * | CONFIG SET maxmemory 0 | CONFIG RESETSTAT
      ACL CAT | ACL WHOAMI | ACL LOG | ACL GENPASS | ACL DRYRUN bench get k
      ACL SETUSER other on ~k* +get ; ACL DELUSER other | SLOWLOG GET | SLOWLOG LEN | SLOWLOG RESET | COMMANDLOG GET 10 slow
      COMMANDLOG LEN slow | COMMANDLOG RESET slow | LATENCY LATEST | LATENCY HISTORY command | LATENCY HISTOGRAM ping
      LATENCY RESET | MEMORY STATS | MODULE LIST | PUBLISH channel $v | SPUBLISH channel $v | SUBSCRIBE $many ; UNSUBSCRIBE
      PSUBSCRIBE $many ; PUNSUBSCRIBE | SSUBSCRIBE channel ; SUNSUBSCRIBE | PUBSUB CHANNELS | PUBSUB NUMSUB $many | PUBSUB NUMPAT
      PUBSUB SHARDCHANNELS | PUBSUB SHARDNUMSUB channel | EVAL return(1) 0 $many | EVAL_RO return(ARGV) 0 $many | EVALSHA ${sha1} 0
      EVALSHA_RO ${sha1} 0 | FCALL f 0 | FCALL_RO f 0 | SCRIPT EXISTS ${sha1} | SCRIPT LOAD return(1) | SCRIPT SHOW ${sha1}
      FUNCTION LIST | FUNCTION STATS | FUNCTION DUMP`,
  },
  users: {
    arrange: (size) => userNames(size).map((name) => ["ACL", "SETUSER", name, ...userRules(name)]),
    tidy: (size) => [["ACL", "DELUSER", ...userNames(size)]],
    calls: "ACL USERS | ACL LIST | ACL GETUSER user:0",
  },
  cluster: {
    isString: true,
    create: (key) => [["SET", key, "1000"]],
    calls: `GET $k | ASKING | READONLY | READWRITE | CLUSTER INFO | CLUSTER NODES | CLUSTER SLOTS | CLUSTER SHARDS | CLUSTER LINKS
      CLUSTER MYID | CLUSTER MYSHARDID | CLUSTER KEYSLOT $v | CLUSTER COUNTKEYSINSLOT $i | CLUSTER GETKEYSINSLOT $i 10
      CLUSTER SLOT-STATS SLOTSRANGE 0 $n | CLUSTER GETSLOTMIGRATIONS | CLUSTER MIGRATION STATUS ALL | SCAN 0 COUNT $n
      CLUSTERSCAN 0 COUNT $n | RANDOMKEY | DBSIZE`,
  },
};

/** Returns the calls of a group. */
export function callsOf(group: SampleGroup): string[] {
  return group.calls.split(/[|\n]/).map((call) => call.trim());
}

/** The commands without a sample, by the reason. */
export const unmeasured: Readonly<Record<string, string>> = {
  "measured by the tests sync, rdb, aof, saving, failover, stops and migration": `psync sync replconf replicaof slaveof
    save bgsave bgrewriteaof failover shutdown migrate restore-asking flushall trimslots cluster|failover cluster|setslot
    cluster|syncslots cluster|migrateslots cluster|cancelslotmigrations`,
  "changes the cluster, or needs a second node": `cluster|addslots cluster|addslotsrange cluster|delslots
    cluster|delslotsrange cluster|flushslots cluster|flushslot cluster|bumpepoch cluster|set-config-epoch cluster|meet
    cluster|forget cluster|replicate cluster|replicas cluster|slaves cluster|reset cluster|count-failure-reports`,
  "writes or reads a file": "cluster|saveconfig config|rewrite acl|save acl|load",
  "ends, holds or takes over connections and scripts":
    "quit monitor client|pause script|kill function|kill",
  "replaces code, once for each deployment":
    "script|flush function|load function|delete function|flush function|restore",
  "does other work in each server": `debug pfdebug pfselftest lolwut latency|doctor latency|graph memory|doctor
    memory|malloc-stats memory|purge hotkeys|get hotkeys|reset script|debug module|load module|loadex module|unload`,
  "the packaged Redis and Valkey lack the module": `json.arrappend json.arrindex json.arrinsert json.arrlen json.arrpop
    json.arrtrim json.clear json.debug|memory json.del json.forget json.get json.merge json.mget json.mset json.numincrby
    json.nummultby json.numpowby json.objkeys json.objlen json.resp json.set json.strappend json.strlen json.toggle json.type
    ts.add ts.alter ts.create ts.createrule ts.decrby ts.del ts.deleterule ts.get ts.incrby ts.info ts.madd ts.mget ts.mrange
    ts.mrevrange ts.queryindex ts.range ts.revrange timeseries.refreshcluster
    bf.add bf.card bf.debug bf.exists bf.info bf.insert bf.loadchunk bf.madd bf.mexists bf.reserve bf.scandump`,
  "only Atoll has it":
    "acl|resttoken cluster|keeper cluster|verify history|hour history|day history|events history|help ts.mark ts.marks uplink|forget uplink|help uplink|report uplink|time",
  "needs a setting or a primary's link":
    "object|freq client|import-source client|restoring xidmprecord",
};
