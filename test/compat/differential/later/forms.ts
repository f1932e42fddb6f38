/** The commands and options that Atoll has and Redis 7.0 has not, and which of the later servers know them. */
import type { LaterServer } from "../../../support/servers/later-servers.ts";
import type { Oracle } from "../oracles.ts";

export interface Form {
  /** The command, with the option if only that is new. */
  readonly name: string;
  readonly servers: readonly LaterServer[];
  readonly needsCluster?: boolean;
  /** Gets a call of that command, in lower case. */
  readonly isIn: (words: readonly string[]) => boolean;
}

/** Takes names such as `digest`, `set ifeq` and `client|list name`, separated by commas. */
function named(servers: readonly LaterServer[], names: string): Form[] {
  return names.split(/,\s+/).map((name) => {
    const [command = "", ...options] = name.split(" ");
    const head = command.split("|");
    const isIn = (words: readonly string[]): boolean =>
      head.every((word, at) => words[at] === word) &&
      options.every((option) => words.includes(option, head.length));
    return { name, servers, isIn };
  });
}

function each(commands: string, options: string): string {
  const of = (command: string): string[] => options.split(" ").map((word) => `${command} ${word}`);
  return commands.split(" ").flatMap(of).join(", ");
}

const filters = "name flags lib-name lib-ver db capa ip";
const negated = `type id user addr laddr ${filters}`.replace(/\S+/g, "not-$&");

export const forms: readonly Form[] = [
  ...named(
    ["redis8", "valkey9"],
    `set ifeq, ${each("msetex", "nx xx ex px exat pxat keepttl")},
    ${each("hexpire hpexpire hexpireat hpexpireat", "nx xx gt lt")},
    httl, hpttl, hexpiretime, hpexpiretime, hpersist, hgetdel, hscan novalues,
    ${each("hgetex", "ex px exat pxat persist")}, ${each("hsetex", "fnx fxx ex px exat pxat keepttl")},
    xread +, client|kill maxage, client|setinfo, waitaof`,
  ),
  ...named(
    ["redis8"],
    `${each("set", "ifne ifdeq ifdne")}, ${each("delex", "ifeq ifne ifdeq ifdne")}, digest,
    ${each("increx", "byint byfloat saturate lbound ubound ex px exat pxat persist enx")},
    ${each("bitop", "diff diff1 andor one")},
    ${each("zunion zinter zunionstore zinterstore", "count")},
    ${each("xadd xtrim xdelex xackdel", "keepref delref acked")}, xadd idmp, xadd idmpauto,
    ${each("xnack", "silent fail fatal retrycount force")},
    ${each("xcfgset", "idmp-duration idmp-maxsize")}, xidmprecord, xreadgroup claim`,
  ),
  ...named(
    ["valkey9"],
    `delifeq, hsetex nx, hsetex xx, zscan noscores, geosearch bypolygon, geosearchstore bypolygon,
    client|capa, ${each("client|list client|kill", `idle ${filters} ${negated}`)},
    ${each("client|list", "user addr laddr skipme maxage")}, acl|setuser alldbs, acl|setuser resetdbs`,
  ),
  ...named(
    ["valkey9"],
    `${each("clusterscan", "match count type slot")}, ${each("cluster|flushslot", "sync async")}`,
  ).map((form): Form => ({ ...form, needsCluster: true })),
  ...["zrank", "zrevrank"].map(
    (name): Form => ({
      name: `${name} withscore`,
      servers: ["redis8", "valkey9"],
      isIn: (words) => words.length > 3,
    }),
  ),
  {
    name: "bitcount with a start alone",
    servers: ["valkey9"],
    isIn: (words) => words.length === 3,
  },
];

const formsByCommand = Map.groupBy(forms, ({ name }) => name.split(/[ |]/)[0]);

export function formsIn(args: readonly string[]): Form[] {
  const candidates = formsByCommand.get(args[0]?.toLowerCase());
  if (candidates === undefined) return [];
  const words = args.map((arg) => arg.toLowerCase());
  return candidates.filter(({ isIn }) => isIn(words));
}

/** Returns whether the command has a form that only Atoll would accept. */
export function isUnknownTo(oracle: Oracle, args: readonly string[]): boolean {
  return formsIn(args).some(({ servers }) => !servers.some((server) => server === oracle));
}
