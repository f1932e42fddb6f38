/** The help of `atoll cluster`. That of `--cluster help` is the list of redis-cli, in `commands.ts`. */
import type { ClusterOptions } from "../client/options.ts";
import { clusterAliases } from "../client/parse-options.ts";

export interface CommandFacts {
  readonly args: string;
  /** What only the help of redis-cli adds to them. */
  readonly argsNote?: string;
  /** As the help of redis-cli lists them: `replicas <arg>`. */
  readonly options: readonly string[];
  /** Options that also have an effect. */
  readonly moreOptions?: readonly string[];
  /** One sentence. */
  readonly about: string;
}

/** The value and the meaning of each option. A key with a command's name comes first. */
const optionTexts: Readonly<Record<string, readonly [value: string, meaning: string]>> = {
  replicas: ["<count>", "replicas of each primary (default 0)"],
  shards: ["<count>", "number of primaries, also 1; all other nodes are replicas"],
  yes: ["", "do not ask before the change"],
  "search-multiple-owners": ["", "also look for slots with keys on several nodes"],
  "fix-with-unreachable-masters": [
    "",
    "give the slots of lost primaries to others; their keys are lost",
  ],
  from: ["<id>,...", "the primaries that give slots, or 'all'"],
  to: ["<id>", "the primary that gets them"],
  slots: ["<count>", "how many slots to move"],
  timeout: ["<ms>", "time limit for each MIGRATE (default 60000)"],
  pipeline: ["<count>", "keys for each MIGRATE (default 10)"],
  replace: ["", "overwrite keys that the target has already"],
  "use-atomic-slot-migration": ["", "fail if the slots cannot move in one step"],
  weight: ["<id>=<weight> ...", "the share of a primary (default 1); 0 takes all its slots"],
  "use-empty-masters": ["", "also give slots to primaries that have none"],
  simulate: ["", "only show what would move"],
  threshold: ["<percent>", "move nothing if all are this close to their share (default 2)"],
  slave: ["", "add the node as a replica"],
  "master-id": ["<id>", "its primary (default: one with the fewest replicas)"],
  force: ["", "without the primary; writes that the replica lacks are lost"],
  "restore force": ["", "also if the data seems not to fit"],
  takeover: ["", "also without the votes of other nodes, if most are lost for good"],
  "only-masters": ["", "only to primaries"],
  "only-replicas": ["", "only to replicas"],
  "import from": ["<host>:<port>", "the single server"],
  "from-user": ["<name>", "the user there"],
  "from-pass": ["<password>", "the password there"],
  "from-askpass": ["", "ask for that password"],
  copy: ["", "leave the keys there, too"],
};

const common = `Options for all commands:
  -a <password>, --user <name>, --askpass   log in; REDISCLI_AUTH in the environment is safer than -a
  --tls ...                                 see 'atoll cli --help'
  --json                                    print the result as one object
  --progress                                the same, after lines of JSON that say how far it is
  --verbose                                 print more, such as each slot that moves
`;

export function overview(commands: Readonly<Record<string, CommandFacts>>): string {
  const lines = Object.entries(commands).map(
    ([name, { about }]) => `  ${name.padEnd(13)}${about}\n`,
  );
  return `Usage: atoll cluster <command> <host>:<port> ... [options]

Creates, checks and changes a cluster of running nodes. The address is that of any of its nodes.

${lines.join("")}
${common}
'atoll cluster help <command>' shows the arguments and options of a command.
`;
}

export function usageLine(name: string, { args }: CommandFacts): string {
  return `Usage: atoll cluster ${name} ${args} [options]\n`;
}

export function commandHelp(name: string, command: CommandFacts): string {
  const rows = optionsOf(command).map((option) => {
    const [value, meaning] = optionTexts[`${name} ${option}`] ?? optionTexts[option] ?? ["", ""];
    const alias = [...clusterAliases].find(([, each]) => each === option)?.[0];
    const also = alias === undefined ? "" : `\n${" ".repeat(4)}or --${option}`;
    return `  ${`--${alias ?? option} ${value}`.padEnd(34)}${meaning}${also}\n`;
  });
  const options = rows.length === 0 ? "" : `${rows.join("")}\n`;
  return `${usageLine(name, command)}\n${command.about}\n\n${options}${common}`;
}

/** Returns a warning for each given option that the command does not use. */
export function idleOptions(name: string, command: CommandFacts, given: ClusterOptions): string {
  const used = [...optionsOf(command), "yes", "progress"];
  const nameOf = (option: string): string => (option === "slave" ? "replica" : option);
  return [...given.keys()]
    .filter((option) => !used.includes(option))
    .map(
      (option) =>
        `Warning: --${nameOf(option)} has no effect on ${name}; see 'atoll cluster help ${name}'\n`,
    )
    .join("");
}

function optionsOf({ options, moreOptions = [] }: CommandFacts): string[] {
  return [...options, ...moreOptions].map((option) => option.split(" ")[0]!);
}
