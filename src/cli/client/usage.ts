/** The text that `atoll cli --help` prints. */
import { redisVersion } from "../../base/version.ts";
import { tlsOptions } from "../shared/login-options.ts";
import { optionsHelp } from "../shared/option-help.ts";

export const usage = (program: string): string => `redis-cli ${redisVersion} (Atoll)

Usage: ${program} [OPTIONS] [command [argument ...]]

Without a command, it reads commands from the terminal or from standard input.
A time in seconds may also have a unit, such as 500ms or 2m.

Connection:
  -h <host>          Host name or address of the server (default: 127.0.0.1)
  -p <port>          Port of the server (default: 6379)
  -s <socket>        Path of a unix socket, instead of host and port
  -t <seconds>       Time limit for connecting (default: 0, no limit)
  -u <uri>           redis://[[user:]password@]host[:port][/database][?timeout=<seconds>]
                     Also valkey://; with TLS rediss:// or valkeys://
  -4, -6             Prefer the IPv4 or the IPv6 address of a host name
  -a, --pass, --password <text>
                     Password. The environment variable REDISCLI_AUTH or VALKEYCLI_AUTH is safer
  --user <name>      User name for the password
  --askpass          Ask for the password
  --no-auth-warning  Do not warn of passwords in the command line
  -n <number>        Database
  --name <text>      Name of the connection, as in CLIENT LIST
  -2, -3             Use RESP2 or RESP3
  -c                 Follow the redirections of a cluster

${optionsHelp(tlsOptions)}

Command:
  -r <count>         Run the command this many times (-1: forever)
  -i <seconds>       Wait between these runs; also between the cycles of --scan and
                     --stat, and after each 100 cycles of --bigkeys and the like
  -x                 Read the last argument from standard input
  -X <tag>           Replace the argument <tag> by standard input
  --quoted-input     Arguments are in quotes and can have escapes such as \\x00
  --eval <file>      Run a Lua script: --eval <file> key ... , argument ...

Output:
  --raw, --no-raw    Only the values, or with types (default on a terminal)
  --csv, --json      Other formats. --quoted-json escapes non-ASCII characters
  -d <text>          Text between the elements of a raw reply (default: \\n)
  -D <text>          Text after each raw reply (default: \\n)
  -e                 Exit with code 1 when the reply is an error
  --show-pushes <yn> Show RESP3 push messages (default: yes on a terminal)

Keys and data:
  --scan             List keys. --pattern <glob> or --quoted-pattern <glob>,
                     --type <type> and --count <number> choose them
  --bigkeys          Find the keys with the most elements
  --memkeys          Find the keys with the most memory; --memkeys-samples <number>
  --keystats         Both, with the distribution of sizes; --keystats-samples <number>,
                     --top <number of keys>, --cursor <where an interrupted run has ended>
  --hotkeys          Find the keys that are used most (needs an LFU maxmemory-policy);
                     --hotkeys-count <number of keys>
  --pipe             Send standard input, which is in the Redis protocol
  --pipe-timeout <s> Longest time without a reply after all was sent (default: 30)
  --rdb <file>       Get an RDB file from the server ("-": to standard output)
  --functions-rdb <file>  The same, with functions only
  --replica          Show the commands that a replica receives

Measurements:
  --stat             Show memory, clients and requests continuously
  --latency          Measure the time of a PING continuously
  --latency-history  The same, with a new line every 15 seconds (-i)
  --latency-dist     The same as a spectrum of colours; --mono: in shades of grey
  --lru-test <keys>  Simulate a cache workload, and measure the hit rate
  --intrinsic-latency <s>  Measure the longest pause of this machine

Cluster:
  --cluster <command> [argument ...] [option ...]
                     Create, check and change clusters; see --cluster help

  --verbose, --help, --version

Examples:
  ${program} -x set photo < photo.jpg
  ${program} -r 100 -i 1 info stats
  ${program} --scan --pattern 'user:*'
  ${program} --eval script.lua key1 key2 , argument1
`;
