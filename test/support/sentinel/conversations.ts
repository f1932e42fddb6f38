/**
 * What the libraries that our tests cannot run say to a sentinel about the primary `shop`. The questions follow their
 * sources, and are not recordings. Where a library uses several connections, their commands are joined into one list.
 */
const address = "SENTINEL get-master-addr-by-name shop";
const sentinels = "SENTINEL sentinels shop";
const replicas = "SENTINEL replicas shop";
const introduction = (name: string) => [
  `CLIENT SETINFO LIB-NAME ${name}`,
  "CLIENT SETINFO LIB-VER 1.0",
];

export const conversations: Readonly<Record<string, readonly string[]>> = {
  Jedis: ["CLIENT SETNAME till", ...introduction("jedis"), address, "SUBSCRIBE +switch-master"],
  Lettuce: [
    "HELLO 3",
    ...introduction("Lettuce"),
    address,
    "SENTINEL master shop",
    replicas,
    "PSUBSCRIBE *",
  ],
  Redisson: ["PING", address, "SENTINEL slaves shop", sentinels],
  "go-redis": [
    "hello 3",
    ...introduction("go-redis(,go1.24)"),
    address,
    sentinels,
    replicas,
    "subscribe +switch-master +replica-reconf-done",
    "ping",
  ],
  rueidis: [
    "HELLO 3 SETNAME till",
    "CLIENT TRACKING ON OPTIN",
    "CLIENT NO-EVICT ON",
    ...introduction("rueidis"),
    "UNSUBSCRIBE +sentinel +slave +switch-master +reboot",
    "SUBSCRIBE +sentinel +slave +switch-master +reboot",
    sentinels,
    address,
    "PING",
  ],
  "StackExchange.Redis": [
    "INFO replication",
    "SENTINEL masters",
    "ROLE",
    address,
    replicas,
    sentinels,
    "SUBSCRIBE +switch-master",
    "SUBSCRIBE +sentinel",
    "PING tracer",
  ],
  "redis-client": ["HELLO 3", address, sentinels],
};
