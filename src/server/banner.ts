import { atollCommit, atollVersion, redisVersion } from "../base/version.ts";

/** Returns the picture for the log at the start. Tools search it for `Port: N` and ` PID: N`. */
export function banner(facts: {
  readonly mode: string;
  readonly port: number;
  readonly pid: number;
}): string {
  const right = [
    `Atoll ${atollVersion} (${atollCommit}), speaks Redis ${redisVersion}, 64 bit`,
    "",
    `Running in ${facts.mode} mode`,
    `Port: ${facts.port}`,
    `PID: ${facts.pid}`,
  ];
  const left = [
    "        .  ~ ~ ~  .        ",
    "    ~  .-#%#Y###-.   ~     ",
    "   ~  #Y'       '##        ",
    " ~   ##           Y#   ~   ",
    "~   :#             #:   ~  ",
    " ~   ##                ~   ",
    "   ~  '#%-.     .#Y'  ~    ",
    "     ~  '-##Y###-'  ~      ",
    "         ~  ~ ~  ~         ",
  ];
  const lines = left.map((part, index) => `${part}   ${right[index - 2] ?? ""}`.trimEnd());
  return `\n${lines.join("\n")}\n\n`;
}
