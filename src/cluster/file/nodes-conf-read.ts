/**
 * Reads `nodes.conf` line by line, as clusterLoadConfig of Redis 7.0 does. A file that redis-server accepts also starts
 * this node, with the same cluster. So a file may lack its last line feed or its `vars` line, a node may have several
 * lines, numbers end at the first character that is no digit, and if a slot has two owners the first one is kept.
 * Other encodings and line ends are accepted, too: see `cleanText`.
 *
 * Rejected are files that Redis rejects or crashes on, and epochs of 2^53 or more, which this node could not store.
 * Values that Redis keeps although they are useless (a port above 65535, a hostname with invalid characters) count as
 * unknown: the node itself will announce the right ones.
 */

import { latin1Text } from "../../base/bytes/bytes.ts";
import { isAddressText, isAnnouncedName } from "../../base/net/address.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { isNodeId } from "../../base/redis/identifiers.ts";
import { cleanText, encodingProblem } from "../../base/text/saved-text.ts";
import { withSlip } from "../../base/text/typing-slips.ts";
import { splitArguments } from "../../config/quoting.ts";
import { NodeFlag } from "../bus/message.ts";
import { parseVoterList, type VoterList } from "../bus/voter-list.ts";
import { type HardState, parseHardState } from "../durable/status.ts";
import { busPortIncrement } from "../limits.ts";
import { addSlot, emptySlots, hasSlot } from "../slots/slot-bitmap.ts";
import { flagOfName, type NodeRecord, type SlotMove } from "./node-line.ts";
import {
  type ClusterConfig,
  fileVariablePattern,
  type HeldData,
  isHeldData,
} from "./nodes-conf.ts";

/** `line` is the number, from 1, of the line with the error. */
export type ParsedConfig = { config: ClusterConfig } | { reason: string; line: number };

/**
 * Parses the whole file, or returns the reason why that is impossible. Check first that the file is not empty: an empty
 * file means that there is no configuration yet (Redis creates one to lock it).
 */
export function parseClusterConfig(bytes: Uint8Array): ParsedConfig {
  const saved = latin1Text(bytes);
  const problem = encodingProblem(saved);
  if (problem !== undefined) return { reason: problem, line: 1 };
  const reading = new ConfigParser();
  const lines = cleanText(saved).split("\n");
  for (const [i, line] of lines.entries()) {
    const reason = reading.take(line);
    if (reason !== "") return { reason: withSlip(reason, line), line: i + 1 };
  }
  const config = reading.finish();
  return config === null ? { reason: "no node is marked myself", line: lines.length } : { config };
}

/** Collects what the lines contain. Methods that parse text return what is wrong with it, or "". */
class ConfigParser {
  private readonly nodes = new Map<string, NodeRecord>();
  private myself: NodeRecord | null = null;
  private readonly owned = emptySlots();
  private readonly migrating = new Map<number, string>();
  private readonly importing = new Map<number, string>();
  private currentEpoch = 0;
  private currentMs = 0;
  private lastVoteEpoch = 0;
  private heldData: HeldData | undefined;
  private fileFollows = false;
  private lagging: ClusterConfig["lagging"];
  private wasSetBack = false;
  private shardId = "";
  private sharedOffset = 0;
  private wonEpoch = 0;
  private formerTerm = 0;
  private isDisputed = false;
  private repairedMs = 0;
  private sharedHistory = "";
  private lostSlots: (readonly [number, number])[] = [];
  private confirmed: ClusterConfig["confirmed"];
  private copiedSlots: (readonly [number, number])[] = [];
  private witnesses: readonly string[] = [];
  private voterList: VoterList | undefined;
  private boxVoterIds: readonly string[] | undefined;
  private hardState: HardState | undefined;
  private otherHardStates: readonly HardState[] | undefined;
  private fileVariables: ClusterConfig["fileVariables"];

  take(line: string): string {
    const fields = splitArguments(line);
    if (fields === undefined) return "an open quote";
    const [first, ...more] = fields;
    if (first === undefined) return "";
    return first.toLowerCase() === "vars" ? this.takeVars(more) : this.takeNode(fields);
  }

  /** Returns the complete configuration, or null when no node is marked myself. */
  finish(): ClusterConfig | null {
    const { myself, migrating, importing } = this;
    if (myself === null) return null;
    myself.flags &= ~NodeFlag.noAddress;
    myself.migrating = movesOf(migrating);
    myself.importing = movesOf(importing).filter(({ slot }) => !migrating.has(slot));
    let { currentEpoch } = this;
    for (const node of this.nodes.values()) {
      const isReplica = (node.flags & NodeFlag.replica) !== 0 && node.primaryId !== "";
      if (isReplica) node.flags &= ~NodeFlag.primary;
      else currentEpoch = Math.max(currentEpoch, node.configEpoch);
      if ((node.flags & NodeFlag.primary) !== 0) node.flags &= ~NodeFlag.replica;
    }
    for (const id of this.witnesses) {
      const node = this.nodes.get(id);
      if (node !== undefined) node.flags |= NodeFlag.witness;
    }
    const { lastVoteEpoch, heldData, shardId, sharedHistory } = this;
    const config: ClusterConfig = { nodes: [...this.nodes.values()], currentEpoch, lastVoteEpoch };
    if (this.currentMs > 0) config.currentMs = this.currentMs;
    if (heldData !== undefined) config.heldData = heldData;
    if (this.wasSetBack) config.wasSetBack = true;
    if (this.fileFollows) config.fileFollows = true;
    if (this.lagging?.length) config.lagging = this.lagging;
    if (shardId !== "") config.shardId = shardId;
    if (sharedHistory !== "") config.sharedHistory = sharedHistory;
    if (this.sharedOffset !== 0) config.sharedOffset = this.sharedOffset;
    if (this.isDisputed) config.isDisputed = true;
    if (this.repairedMs !== 0) config.repairedMs = this.repairedMs;
    if (this.wonEpoch !== 0) config.wonEpoch = this.wonEpoch;
    if (this.voterList !== undefined) config.voterList = this.voterList;
    if (this.boxVoterIds !== undefined) config.boxVoterIds = this.boxVoterIds;
    if (this.copiedSlots.length > 0) config.copiedSlots = this.copiedSlots;
    if (this.lostSlots.length > 0) config.lostSlots = this.lostSlots;
    if (this.confirmed !== undefined) config.confirmed = this.confirmed;
    if (this.formerTerm !== 0) config.formerTerm = this.formerTerm;
    if (this.hardState !== undefined) config.hardState = this.hardState;
    if (this.otherHardStates !== undefined) config.otherHardStates = this.otherHardStates;
    if (this.fileVariables !== undefined) config.fileVariables = this.fileVariables;
    return config;
  }

  private takeNode(fields: readonly string[]): string {
    if (fields.length < 8) return `${fields.length} fields instead of at least 8`;
    const [id, address, flagNames, primary, ping, pong, epochText, link] = fields as string[] &
      Readonly<Record<0 | 1 | 2 | 3 | 4 | 5 | 6 | 7, string>>;
    if (!isNodeId(id)) return "a malformed node id";
    const node = this.nodes.get(id) ?? newRecord(id);
    this.nodes.set(id, node);
    if (!takeAddress(node, address)) return "an address without a port";
    const wrongFlag = this.takeFlags(node, flagNames);
    if (wrongFlag !== "") return wrongFlag;
    if (!primary.startsWith("-")) {
      if (!isNodeId(primary)) return "a malformed id of the primary";
      node.primaryId = primary;
    }
    node.pingSentMs = timeOf(ping);
    node.pongReceivedMs = timeOf(pong);
    const epoch = leadingInteger(epochText);
    if (!isEpoch(epoch)) return "a config epoch beyond 2^53 - 1";
    node.configEpoch = epoch;
    node.connected = link === "connected";
    for (const text of fields.slice(8)) {
      // Stop at a trailing comment. Otherwise each of its words would be parsed as slot 0.
      if (/^(?:#|\/\/|;)/.test(text)) break;
      const wrong = text.startsWith("[") ? this.takeMove(text) : this.takeSlots(node, text);
      if (wrong !== "") return wrong;
    }
    return "";
  }

  private takeFlags(node: NodeRecord, names: string): string {
    for (const name of names.toLowerCase().split(",")) {
      const flag = name === "noflags" ? 0 : flagOfName(name);
      if (flag === undefined) return "an unknown node flag";
      if (flag === NodeFlag.myself) {
        if (this.myself !== null) return "a second line is marked myself";
        this.myself = node;
      }
      node.flags |= flag;
    }
    return "";
  }

  private takeSlots(node: NodeRecord, text: string): string {
    const dash = text.indexOf("-");
    const first = leadingInteger(dash < 0 ? text : text.slice(0, dash));
    const last = dash < 0 ? first : leadingInteger(text.slice(dash + 1));
    if (!isSlot(first) || !isSlot(last)) return "an invalid slot";
    for (let slot = first; slot <= last; slot++) {
      if ((slot & 7) === 0 && slot + 7 <= last && this.owned[slot >> 3] === 0) {
        // Fast path: assign the eight slots of one bitmap byte at once.
        this.owned[slot >> 3] = 0xff;
        node.slots[slot >> 3] = 0xff;
        slot += 7;
      }
      if (hasSlot(this.owned, slot)) continue;
      addSlot(this.owned, slot);
      addSlot(node.slots, slot);
    }
    return "";
  }

  /** Parses `[slot->-node]` or `[slot-<-node]`. It belongs to our own node, whatever line contains it. */
  private takeMove(text: string): string {
    const [, slotText = "", direction, id = ""] = /^\[([^-]*)-(.).([^\]]*)\]/.exec(text) ?? [];
    const slot = leadingInteger(slotText);
    if (!isNodeId(id)) return "a malformed migrating or importing slot";
    if (!isSlot(slot)) return "an invalid slot";
    (direction === ">" ? this.migrating : this.importing).set(slot, id);
    return "";
  }

  /** Parses the `vars` line. Unknown variables are ignored. */
  private takeVars(fields: readonly string[]): string {
    if (fields.length % 2 !== 0) return "a variable without a value";
    for (let i = 0; i < fields.length; i += 2) {
      const written = fields[i] ?? "";
      const name = written.toLowerCase();
      const text = fields[i + 1] ?? "";
      if (name === "helddata" && isHeldData(text)) this.heldData = text;
      if (name === "filefollows") this.fileFollows = text === "1";
      if (name === "lagging") this.lagging = laggingOf(text);
      if (name === "wassetback") this.wasSetBack = text === "1";
      if (name === "shardid" && isNodeId(text)) this.shardId = text;
      if (name === "sharedhistory" && isNodeId(text)) this.sharedHistory = text;
      if (name === "sharedoffset") this.sharedOffset = Number(text) || 0;
      if (name === "datadisputed") this.isDisputed = text === "1";
      if (name === "repairedat") this.repairedMs = Number(text) || 0;
      if (name === "currentat") this.currentMs = Number(text) || 0;
      if (name === "wonepoch" && isEpoch(Number(text))) this.wonEpoch = Number(text);
      if (name === "formerterm" && isEpoch(Number(text))) this.formerTerm = Number(text);
      if (name === "copiedslots") this.copiedSlots = rangesOf(text);
      if (name === "lostslots") this.lostSlots = rangesOf(text);
      if (name === "confirmed") this.confirmed = positionOf(text);
      if (fileVariablePattern.test(written))
        this.fileVariables = { ...this.fileVariables, [written]: text };
      if (name === "witnesses") this.witnesses = text.split(",");
      if (name === "durable") {
        this.hardState = parseHardState(text);
        if (this.hardState === undefined) return "a malformed record of the durable mode";
      }
      if (name === "othershards") {
        const states = text.split(";").map(parseHardState);
        if (!states.every((each) => each !== undefined))
          return "a malformed record of the durable mode";
        this.otherHardStates = states;
      }
      if (name === "boxvoters") {
        this.boxVoterIds = text.split(",");
        if (!this.boxVoterIds.every(isNodeId)) return "a malformed list of voters";
      }
      if (name === "voters") {
        this.voterList = parseVoterList(text);
        // A malformed voter list must not be ignored. Without it, a primary would keep serving alone while its replicas
        // elect another primary.
        if (this.voterList === undefined) return "a malformed list of voters";
      }
      if (name !== "currentepoch" && name !== "lastvoteepoch") continue;
      const epoch = leadingInteger(text);
      if (!isEpoch(epoch)) return `a ${fields[i]} beyond 2^53 - 1`;
      if (name === "currentepoch") this.currentEpoch = epoch;
      else this.lastVoteEpoch = epoch;
    }
    return "";
  }
}

/** Parses `id:offset,id:offset`. A replica whose offset is unreadable still counts as lagging. */
function laggingOf(text: string): ClusterConfig["lagging"] {
  return text.split(",").flatMap((entry) => {
    const [id = "", digits] = entry.split(":");
    const offset = Number(digits) > 0 ? Number(digits) : Number.POSITIVE_INFINITY;
    return isNodeId(id) ? [[id, offset] as const] : [];
  });
}

function newRecord(id: string): NodeRecord {
  return {
    id,
    ip: "",
    port: 0,
    busPort: 0,
    hostname: "",
    flags: 0,
    primaryId: "",
    pingSentMs: 0,
    pongReceivedMs: 0,
    configEpoch: 0,
    connected: false,
    slots: emptySlots(),
    migrating: [],
    importing: [],
  };
}

/**
 * Parses `ip:port@busPort,hostname`. Later versions add more fields after another comma. Returns false when there is no
 * colon.
 */
function takeAddress(node: NodeRecord, text: string): boolean {
  const [address = "", hostname = ""] = text.split(",");
  // Uses the last colon, because an IPv6 address contains colons.
  const colon = address.lastIndexOf(":");
  if (colon < 0) return false;
  const [portText = "", busPortText] = address.slice(colon + 1).split("@");
  const ip = address.slice(0, colon);
  const port = leadingInteger(portText);
  const busPort = busPortText === undefined ? port + busPortIncrement : leadingInteger(busPortText);
  if (isAddressText(ip) && isPort(port) && isPort(busPort)) {
    Object.assign(node, { ip, port, busPort });
  } else {
    Object.assign(node, { ip: "", port: 0, busPort: 0 });
    node.flags |= NodeFlag.noAddress;
  }
  node.hostname = isAnnouncedName(hostname) ? hostname : "";
  return true;
}

/** Parses `term:offset`. */
function positionOf(text: string): ClusterConfig["confirmed"] {
  const [, term, offset] = /^(\d{1,15}):(\d{1,15})$/.exec(text) ?? [];
  return term === undefined ? undefined : { term: Number(term), offset: Number(offset) };
}

/** Parses `first-last,first-last`, and skips anything that is not a valid slot range. */
function rangesOf(text: string): (readonly [number, number])[] {
  return [...text.matchAll(/(\d+)-(\d+)/g)]
    .map(([, first, last]) => [Number(first), Number(last)] as const)
    .filter(([first, last]) => first <= last && isSlot(last));
}

function movesOf(moves: ReadonlyMap<number, string>): SlotMove[] {
  return [...moves]
    .map(([slot, nodeId]) => ({ slot, nodeId }))
    .sort((left, right) => left.slot - right.slot);
}

/**
 * Does the same as C's atoi, without its overflow: ignores what follows the digits, and returns 0 when there are none.
 */
function leadingInteger(text: string): number {
  return Number(/^\s*([+-]?\d+)/.exec(text)?.[1]) || 0;
}

/** Parses a ping or pong time leniently. After a restart, it only matters whether the time is 0. */
function timeOf(text: string): number {
  return Math.min(Math.abs(leadingInteger(text)), Number.MAX_SAFE_INTEGER);
}

const isPort = (value: number): boolean => value >= 0 && value <= PORT_MAX;
const isSlot = (value: number): boolean => value >= 0 && value < SLOT_COUNT;
const isEpoch = (value: number): boolean => value >= 0 && Number.isSafeInteger(value);
