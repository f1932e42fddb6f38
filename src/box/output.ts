/** Formats a box's log and terminal output. `atoll status`, `restart` and `leave` reuse some of these texts. */

import { join } from "node:path";
import { addressText, splitAddress } from "../base/net/address.ts";
import { busPortIncrement } from "../cluster/limits.ts";
import type { Health } from "../health/site.ts";
import { cgroupWarning } from "../io/process/machine-memory.ts";
import type { BoxLine, Outlook } from "../keeper/effects.ts";
import type { BoxRecord } from "../keeper/site.ts";
import type { UpModules } from "../supervisor/modules.ts";
import { commandLine, describeRoles } from "../supervisor/texts.ts";
import { StatusLine } from "../terminal/status-line.ts";
import { visibleText } from "../terminal/visible.ts";
import { BOX_PORT_DISTANCE, type BoxOptions, PORTS_PER_BOX } from "./options.ts";
import { SITE_CONFIG } from "./paths.ts";
import { hasOwnPassword, protectsDefault } from "./settings.ts";

/** Returns true if clients can use all nodes that answer. */
export function isServed(boxes: readonly BoxLine[]): boolean {
  const nodes = boxes.flatMap(({ nodes }) => nodes);
  return nodes.length > 0 && nodes.every(({ isOk }) => isOk);
}

export function isWell(boxes: readonly BoxLine[]): boolean {
  const doAnswer = boxes.every(({ silence, absent }) => !silence && absent.length === 0);
  return doAnswer && isServed(boxes);
}

export function outlookText({ state, text }: Outlook): string {
  return `${state}: ${text}`;
}

/** Returns a line that says why the site is at risk or down, and none for a healthy site. */
export function healthLines(health: Health | undefined): string[] {
  if (health === undefined || health.level === "healthy") return [];
  return [`${health.level.replace("-", " ")}: ${health.reason}`];
}

/** The nodes of a site that is full or paused consider their cluster ok, so the verdict has the last word. */
export function summaryOf(
  outlook: Outlook,
  boxes: readonly BoxLine[],
  health: Health | undefined,
): string {
  if (outlook.state === "forming" || boxes.length === 0) return outlookText(outlook);
  const nodes = boxes.flatMap(({ nodes }) => nodes);
  const primaries = nodes.filter(({ slots }) => slots.length > 0).length;
  const replicas = nodes.filter(({ primaryId }) => primaryId !== undefined).length;
  const ofNodes = isServed(boxes) ? "ok" : nodes.some(({ isOk }) => isOk) ? "partly ok" : "down";
  const cluster = health?.level === "down" && ofNodes === "ok" ? "down" : ofNodes;
  return `cluster ${cluster} | ${describeRoles(primaries, replicas)} | ${outlookText(outlook)}`;
}

/** Returns lines that tell the operator how to connect, and which firewall ports to open. */
export function adviceOf(
  options: BoxOptions,
  record: BoxRecord | undefined,
  boxes: readonly BoxLine[],
): string[] {
  const { port, plainPort, sentinelPort, sentinelName, bind, isWitness, secretFile } = options;
  // The ranges leave room for the extra nodes that a box runs while another box is missing.
  const count = isWitness
    ? 1
    : PORTS_PER_BOX * Math.ceil((2 * (record?.nodeCount || 1)) / PORTS_PER_BOX);
  const password =
    hasOwnPassword(options) || protectsDefault(record?.shared?.text ?? "")
      ? "the one set in your configuration"
      : `export REDISCLI_AUTH=$(${commandLine("secret", "--password", secretFile)})`;
  const range = (first: number, length = count): string =>
    length === 1 ? `${first}` : `${first}-${first + length - 1}`;
  const hosts = boxes.filter((box) => !box.isWitness);
  // A box that returns with an empty disk is listed beside the lost box of the same name.
  const names = hosts.length > 0 ? [...new Set(hosts.map(({ name }) => name))] : options.list;
  const own = boxes.find(({ isOwn }) => isOwn)?.name;
  const target = isWitness ? splitAddress(names[0]!) : { host: bind, port };
  const address = [...(target.host ? ["-h", target.host] : []), "-p", String(target.port)];
  const host = own === undefined ? (bind ?? "127.0.0.1") : splitAddress(own).host;
  const clients = [range(port), ...(plainPort === undefined ? [] : [range(plainPort)])];
  if (sentinelPort !== undefined) clients.push(`${sentinelPort}`);
  const between = range(port + BOX_PORT_DISTANCE, count + busPortIncrement - BOX_PORT_DISTANCE);
  return [
    `Password         ${password}`,
    `Connect with     ${commandLine("cli", "-c", ...address)}`,
    `or any client    ${names.join(", ")}, in cluster mode`,
    ...(plainPort === undefined || isWitness
      ? []
      : [`Plain port       redis://${addressText(host, plainPort)}, like a single server`]),
    ...localAccessLines(options),
    ...(sentinelPort === undefined
      ? []
      : [`Sentinel port    ${addressText(host, sentinelPort)}, with the name ${sentinelName}`]),
    `Firewall         allow TCP ${clients.join(" and ")} from clients and boxes, ${between} from boxes`,
  ];
}

function localAccessLines({ plainSocket, loopbackUser }: BoxOptions): string[] {
  return [
    plainSocket && `Plain socket     ${plainSocket.path}, like a single server`,
    plainSocket?.user && `Socket user      ${plainSocket.user}, without a password`,
    loopbackUser && `Loopback user    ${loopbackUser}, without a password, on the plain port`,
  ].filter((line) => line !== undefined);
}

export function protectionLines(
  { requiresTls }: BoxOptions,
  record: BoxRecord | undefined,
): string[] {
  if (record === undefined) return [];
  const clients = requiresTls
    ? "clients on other machines must use TLS to connect to this box"
    : "clients may connect with or without TLS";
  return [`Encryption       on between the boxes; ${clients}`];
}

/**
 * Displays a changing status message. On a terminal it is updated in place; otherwise each change is printed as a new
 * line.
 */
export class Progress {
  private readonly line: StatusLine;
  private last = "";

  constructor(
    { write, columns }: Pick<UpModules, "write" | "columns">,
    private readonly stamp = () => "",
  ) {
    this.line = new StatusLine(write, columns);
  }

  show(text: string): void {
    if (text === this.last) return;
    this.last = text;
    this.line.set(this.line.isTerminal ? visibleText(text) : this.stamp() + text);
  }

  print(text: string): void {
    this.line.print(`${text.replace(/\n$/, "").replace(/^(?=.)/gm, this.stamp())}\n`);
    this.clear();
  }

  clear(): void {
    this.line.clear();
    if (this.line.isTerminal) this.last = "";
  }
}

export class BoxOutput {
  private readonly progress: Progress;
  private hasAdvised = false;
  private verdict = "";
  private health: Health | undefined;

  constructor(
    private readonly options: BoxOptions,
    private readonly directory: string,
    modules: Pick<UpModules, "write" | "writeToFile" | "columns">,
  ) {
    const { write, writeToFile, columns } = modules;
    // Add timestamps only when writing to a file, because the systemd journal and Docker add their own.
    const stamp = (): string => (writeToFile ? `${new Date().toISOString()} ` : "");
    this.progress = new Progress({ write: writeToFile ?? write, columns }, stamp);
  }

  log(text: string): void {
    this.progress.print(text);
  }

  greet(record: BoxRecord | undefined): void {
    const { list, port, bind, isWitness } = this.options;
    const what = isWitness ? "witness" : "box";
    const where = `port ${port + BOX_PORT_DISTANCE}${bind === undefined ? "" : ` of ${bind}`}`;
    const names = list.join(", ");
    const start = record === undefined ? `A new ${what} starts` : `The ${what} starts again`;
    this.log(`${start} in ${this.directory}. It listens on ${where}, and looks for ${names}.`);
    const warning = cgroupWarning();
    if (warning !== undefined) this.log(warning);
  }

  /**
   * Logs each change of the site's health, starting when the cluster first serves clients. Before that, the status line
   * already says what is wrong.
   */
  showHealth(health: Health): void {
    this.health = health;
    const [verdict = ""] = healthLines(health);
    if (!this.hasAdvised || verdict === this.verdict) return;
    this.verdict = verdict;
    this.log(`The site is ${verdict || "healthy again"}.`);
  }

  /**
   * Updates the status line. The connection instructions (`advice`) are printed once, when the cluster first serves
   * clients.
   */
  show(outlook: Outlook, boxes: readonly BoxLine[], advice: () => readonly string[]): void {
    const isWhole =
      outlook.state !== "forming" &&
      boxes.some(({ isOwn, absent }) => isOwn && absent.length === 0);
    if (!this.hasAdvised && isWhole && isServed(boxes)) {
      this.hasAdvised = true;
      const files = [
        `Settings         ${join(this.directory, SITE_CONFIG)}`,
        `Files and logs   ${this.directory}/<port>/`,
      ];
      this.log(["The cluster is running.", "", ...advice(), ...files, "", ""].join("\n"));
    }
    this.progress.show(summaryOf(outlook, boxes, this.health));
  }
}
