/** The text that `atoll benchmark --help` prints. */
import { tlsOptions } from "../shared/login-options.ts";
import { optionsHelp } from "../shared/option-help.ts";

export const benchmarkUsage = (
  program: string,
): string => `Usage: ${program} [OPTIONS] [COMMAND ARGS...]

Measures how many requests per second a server answers, and how quickly. Without a command, it runs the usual tests.

Connection:
  -h <host>          Host name or address of the server (default: 127.0.0.1)
  -p <port>          Port of the server (default: 6379)
  -s <socket>        Path of a unix socket, instead of host and port
  -u <uri>           redis://[[user:]password@]host[:port][/database]; also valkey://
  -a, --pass, --password <text>
                     Password (default, if the server needs one: REDISCLI_AUTH or VALKEYCLI_AUTH)
  --user <name>      User name for the password
  --askpass          Ask for the password
  --dbnum <number>   Database
  -3                 Use RESP3
  --cluster          Send requests to all primaries. The keys of a command need {tag}

${optionsHelp(tlsOptions)}

Load:
  -c <clients>       Parallel connections (default: 50)
  -n <requests>      Requests per test (default: 100000)
  -d <bytes>         Size of the values (default: 3)
  -r <number>        Random keys and members: replaces __rand_int__ by a number below this
  --seed <number>    Use the same random numbers in each run
  -P <requests>      Pipeline this many requests (default: 1)
  -k 0               Open a new connection for each request
  -t <tests>         Only these tests, separated by commas: ping,set,get,incr,lpush ...
  -x                 Read the last argument of the command from standard input
  -l                 Repeat the tests forever
  -I                 Only open idle connections
  --enable-tracking  Switch client-side caching on first

Output:
  -q                 One line per test
  --csv              Values separated by commas

Examples:
  ${program} -t set,get -n 1000000 -P 16
  ${program} -r 10000 -n 10000 lpush mylist __rand_int__
`;
