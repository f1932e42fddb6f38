/**
 * The texts of `atoll help` and of the server's and sentinel's `--help`, and the errors for an unknown subcommand or a
 * misplaced client option.
 */
import { closestName } from "../base/text/spelling.ts";
import { writeText } from "../terminal/visible.ts";

export const overview = `Usage: atoll <subcommand> [arguments]

Atoll is a server that is compatible with Redis Cluster.

A cluster on this machine:
  up                start it: six nodes on the ports 7000 to 7005, with files in ./atoll-data
  up --sentinel     start a primary, two replicas and three sentinels instead
  status            show its nodes
  down              save its data and stop it

A cluster on several machines (boxes), with the same command on each:
  up --join A,B,C --secret-file FILE
                    start this box; status and down work as above
  restart           restart this box when that is safe, for example after an upgrade
  config            show or change the users and settings of all boxes
  reshape           change the numbers of shards and replicas while the site serves
  found             create a site on one box, which others can join later
  durable           switch a site to durable writes
  leave             move this box's data to the others, and take it out

Servers and clusters anywhere:
  server            run one server, as redis-server does; this is the default subcommand
  sentinel          watch primaries and replace those that fail, as redis-sentinel does
  sentinel check    say whether a failover would succeed
  status HOST:PORT  say whether a server, its cluster or its site is healthy, and if not, why
  cli               send commands, as redis-cli does
  cluster           create, check and change a cluster of running nodes
  recover           bring back a site or a cluster that is down
  verify            check that the copies of a site or a durable cluster are equal and undamaged
  backup            save all data to a folder or to S3; list and unpack backups
  restore           replace all data with the contents of a backup or an RDB file
  uplink            send streams and time series to a centre, even over an unreliable network
  sites             list the sites that send to a centre, the worst first
  ping              check whether a server replies
  secret            print a new secret for a cluster, or its password or CA certificate

Files:
  check-rdb         check an RDB file
  check-aof         check or repair append-only files
  licenses          print the licenses of all software in this executable

Experiments:
  benchmark         measure a server, as redis-benchmark does
  consistency-test  write to a cluster and count what it loses
  create-cluster    start many nodes in this directory, like Redis's create-cluster script

'atoll help <subcommand>' shows its options, and 'atoll --version' the version.
Run through a link named after a Redis or Valkey program, such as redis-cli, Atoll acts as that program.
`;

export function serverUsage(server: string): string {
  return `Usage: ${server} [/path/to/redis.conf] [options] [-]
       ${server} - (read the configuration from standard input)
       ${server} -v or --version
       ${server} -h or --help
       ${server} --test-memory <megabytes>

Each directive of redis.conf is also an option. Options override the file.

Examples:
       ${server} (run with the default configuration)
       ${server} /etc/redis/7000.conf
       ${server} --port 7000
       ${server} --port 7000 --cluster-enabled yes
       ${server} /etc/redis.conf --loglevel verbose -
`;
}

export function sentinelUsage(sentinel: string): string {
  return `Usage: ${sentinel} /path/to/sentinel.conf [options]
       atoll sentinel check HOST:PORT [name] (would a failover succeed?)
       ${sentinel} -v or --version
       ${sentinel} -h or --help

A sentinel watches primaries and their replicas. With other sentinels, it replaces a primary that fails.
It keeps its state in its file, so it must be able to write the file and its directory. One line is enough:

       sentinel monitor mymaster 192.168.1.10 6379 2

Each directive is also an option. Options override the file. The default port is 26379.

Examples:
       ${sentinel} /etc/redis/sentinel.conf
       ${sentinel} sentinel.conf --port 26380 --sentinel announce-ip 192.168.1.11
`;
}

/** What other programs call the same thing. */
const synonyms: ReadonlyMap<string, string> = new Map([
  ["start", "up"],
  ["stop", "down"],
  ["ps", "status"],
  ["client", "cli"],
  ["version", "--version"],
  ...["create", "check", "fix", "reshard", "rebalance", "add-node", "del-node"].map(
    (name) => [name, `cluster ${name}`] as const,
  ),
  ...["get", "set", "info"].map((name) => [name, `cli ${name}`] as const),
]);

/** Returns the exit code. */
export function reportUnknown(word: string, names: readonly string[]): number {
  const meant = synonyms.get(word) ?? closestName(word, names);
  const advice = meant === undefined ? "" : `Did you mean 'atoll ${meant}'?\n`;
  const list = names.join(", ");
  writeText(
    2,
    `atoll: unknown subcommand '${word}'. Subcommands: ${list}. See 'atoll help'.\n${advice}`,
  );
  return 1;
}

/** Returns the exit code. */
export function reportClientOption(option: string): number {
  writeText(
    2,
    `atoll: ${option} is an option of the client, but this would start a server. The client is ` +
      "'atoll cli', or a link named redis-cli or valkey-cli. A server takes options such as --port 7000.\n",
  );
  return 1;
}
