/** Sends all commands with random arguments that are sometimes valid, from a client with all permissions. */
import type { Prng } from "../../../src/base/prng.ts";
import {
  type Argument,
  encodeCommand,
  type RespClient,
} from "../../support/clients/resp-client.ts";
import type { TestServer } from "../../support/servers/server.ts";
import { expectAlive } from "./alive.ts";

interface Command {
  readonly words: readonly string[];
  /** The words in the command's syntax. */
  readonly tokens: readonly string[];
}

/** Commands and directives that stop the server on purpose, disable replies, or lock the test out. */
const left =
  /^(shutdown|failover|debug (?!object|listpack|quicklist|digest|reload|set-active)|client (pause|reply))/;
const leftDirectives =
  /^(dir|logfile|pidfile|unixsocket|requirepass|maxclients|bind|port|.*-port|proto-max-bulk-len)$/;

const numbers = [
  ...["", "0", "-1", "1", "2", "10", "100000", "2147483647", "2147483648", "4294967296"],
  ...["9007199254740991", "9007199254740992", "9223372036854775807", "-9223372036854775808"],
  ...["18446744073709551615", "1e300", "nan", "inf", "0.1", "5%", "1gb"],
];
const texts = [
  ...["k1", "k2", "k3", "{k}1", "yes", "no", "*", "[", "[^", "\\", "\r\n", "\0", "a b", '"', "'"],
  ...["0-0", "$", ">", "(1", "[a", "127.0.0.1", "::1", "%n%s", "NO", "ONE", "0".repeat(40)],
];

/** Sends `rounds` pipelines, each over a new connection. */
export async function attackWithCommands(server: TestServer, prng: Prng, rounds: number) {
  const client = await server.connect();
  const commands = await allCommands(client);
  const settings = (await client.must("CONFIG", "GET", "*")) as string[];
  const directives = settings.filter((name, at) => at % 2 === 0 && !leftDirectives.test(name));
  const argument = (tokens: readonly string[]): Argument => {
    if (tokens.length > 0 && prng.chance(0.35)) return prng.pick(tokens);
    if (prng.chance(0.01)) return prng.pick(["x", "*", "\n", "1", "[a"]).repeat(70_000);
    if (prng.chance(0.05)) return prng.bytes(prng.below(40));
    return prng.pick(prng.chance(0.5) ? numbers : texts);
  };
  const next = (): Argument[] => {
    const value = prng.chance(0.15) ? prng.pick(directives) : undefined;
    if (value !== undefined) return ["CONFIG", "SET", value, argument([])];
    const { words, tokens } = prng.pick(commands);
    return [...words, ...Array.from({ length: prng.below(7) }, () => argument(tokens))];
  };
  for (let round = 0; round < rounds; round++) {
    const sent = Array.from({ length: 1 + prng.below(30) }, next);
    if (prng.chance(0.2)) sent.splice(prng.below(sent.length), 0, ["MULTI"]);
    const attacker = await server.connect();
    attacker.send(Buffer.concat(sent.map(encodeCommand)));
    await expectAlive(server, () => `round ${round}: ${JSON.stringify(sent).slice(0, 10_000)}`);
    attacker.close();
  }
  client.close();
}

async function allCommands(client: RespClient): Promise<Command[]> {
  const commands: Command[] = [];
  const add = (name: string, doc: readonly unknown[]): void => {
    const fields = new Map(doc.flatMap((_, at) => (at % 2 === 0 ? [[doc[at], doc[at + 1]]] : [])));
    const subcommands = (fields.get("subcommands") ?? []) as unknown[];
    for (let at = 0; at < subcommands.length; at += 2) {
      add(String(subcommands[at]).replace("|", " "), subcommands[at + 1] as unknown[]);
    }
    const tokens = JSON.stringify(fields.get("arguments") ?? []).match(/(?<="token",")[^"]+/g);
    if (!left.test(name)) commands.push({ words: name.split(" "), tokens: tokens ?? [] });
  };
  const docs = (await client.must("COMMAND", "DOCS")) as unknown[];
  for (let at = 0; at < docs.length; at += 2) add(String(docs[at]), docs[at + 1] as unknown[]);
  return commands;
}
