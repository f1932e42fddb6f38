/** A sentinel's state without a network, for the tests of its commands and its file. */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { encodeReply, type ReplyValue } from "../../../src/base/redis/reply.ts";
import { splitArguments } from "../../../src/config/quoting.ts";
import { runCommand } from "../../../src/sentinel/commands/commands.ts";
import { Context } from "../../../src/sentinel/context.ts";
import type { Effect } from "../../../src/sentinel/events.ts";
import { loadLines } from "../../../src/sentinel/file/read.ts";
import { sentinelLines } from "../../../src/sentinel/file/write.ts";
import { type Server, State } from "../../../src/sentinel/state.ts";
import { parseServerInfo } from "../../../src/sentinel/watch/server-info.ts";

export const ownId = "0".repeat(40);

/** A reply as one line of RESP3, without the lengths of strings. */
export function shown(reply: ReplyValue): string {
  const text = Buffer.from(encodeReply(reply, 3)).toString("latin1");
  return text
    .replace(/\$\d+\r\n/g, "")
    .replaceAll("\r\n", " ")
    .slice(0, -1);
}

export class Commanded {
  /** All that is under /bin is executable. */
  readonly context = new Context(
    new State(ownId, { port: 26379, password: "" }),
    new Prng(1),
    (path) => path.startsWith("/bin/"),
  );
  readonly state = this.context.state;
  /** Those of the last command. */
  effects: Effect[] = [];

  /** Lines are given without the word `sentinel`. */
  constructor(...lines: string[]) {
    this.context.nowMs = 1_000_000;
    expect(this.load(...lines)).toBeUndefined();
  }

  load(...lines: string[]) {
    return loadLines(
      this.context,
      lines.map((line) => splitArguments(line)!),
    );
  }

  lines(): string[] {
    return sentinelLines(this.context).map(({ text }) => text.replace(/^sentinel /, ""));
  }

  run(command: string | readonly string[]): string {
    runCommand(this.context, typeof command === "string" ? splitArguments(command)! : command);
    this.effects = this.context.takeEffects();
    const answers = this.effects.filter((effect) => effect.type === "answer");
    expect(answers).toHaveLength(1);
    return shown(answers[0]!.reply);
  }

  /** The reply to the last command if its save fails. Undefined if it saves nothing. */
  get ifUnsaved(): string | undefined {
    if (this.effects[0]?.type !== "save") return undefined;
    return shown(this.effects.find((effect) => effect.type === "answer")!.ifUnsaved!);
  }

  get events(): string[] {
    return this.effects.flatMap((effect) =>
      effect.type === "publish" ? `${effect.channel} ${effect.text}` : [],
    );
  }

  get closedLinks(): number[] {
    return this.effects.flatMap((effect) => (effect.type === "close" ? effect.link : []));
  }

  /** Opens the server's links, and gives it these fields of INFO. */
  connect(server: Server, ...fields: string[]): void {
    for (const wire of [server.contact, server.subscription]) {
      wire.link = this.context.nextNumber();
      wire.isOpen = true;
    }
    server.contact.silentSinceMs = 0;
    server.info = parseServerInfo(`#\r\n${fields.join("\r\n")}\r\n`);
    server.infoMs = this.context.nowMs;
  }
}
