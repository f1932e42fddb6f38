/**
 * A network of Linux namespaces, one for each node, so that tests can cut real connections. The test's own process can
 * always reach all nodes. It needs root and the program `ip`; tests that cannot have them are skipped, and say why.
 */

import { test } from "bun:test";
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { standIn, unless } from "../run/needs.ts";
import { WORKERS, worker } from "../run/ports.ts";
import type { Place } from "../servers/member.ts";

/** The range 198.18.0.0/15 is for tests of networks (RFC 2544). Each network takes 16 addresses of it. */
const NETWORKS = 2 ** 13;
/** The first address is the test's own. */
const NODES_MAX = 13;
/** No interface has this address, so what is sent to it is lost. */
const NOWHERE = "02:00:00:00:00:fe";
/** Without one, a bridge borrows the lowest address of its cables. If that cable is pulled, all nodes' replies are lost. */
const BRIDGE_ADDRESS = "02:00:00:00:00:01";

/** A slow link, on which packets wait in a queue, or one that loses packets. `losesOneIn` is a power of two. */
export type Hindrance = { readonly kilobitsPerSecond: number } | { readonly losesOneIn: number };

function ip(space: string | null, ...commands: readonly string[]): string {
  return batch("ip", space, commands);
}

/** Runs commands, in a namespace if its name is given. Returns the output. */
function batch(program: "ip" | "tc", space: string | null, commands: readonly string[]): string {
  const options = space === null ? [] : ["-n", space];
  const stdin = Buffer.from(`${commands.join("\n")}\n`);
  const run = Bun.spawnSync([program, ...options, "-batch", "-"], { stdin });
  if (run.exitCode !== 0)
    throw new Error(`${program} ${commands[0]}: ${String(run.stderr).trim()}`);
  return String(run.stdout);
}

// Of two networks with the same addresses, only one can be reached. So each process of a test run has its own share,
// and takes one after the other.
const firstOffset = Math.floor(Math.random() * NETWORKS);
let networks = 0;

export class TestNetwork {
  private readonly hindered = new Set<number>();

  private constructor(
    readonly bridge: string,
    /** Returns the address of the node with this index at the start. There are `NODES_MAX` of them. */
    readonly address: (index: number) => string,
    private readonly addresses: string[],
  ) {}

  get places(): Place[] {
    return this.addresses.map((host, index) => ({
      host,
      wrapper: ["ip", "netns", "exec", this.space(index)],
    }));
  }

  /** Like the wrapper of a place, but the program still sees its cgroups, which `ip netns exec` hides under a new /sys. */
  wrapperWithCgroups(index: number): string[] {
    const network = `--net=/var/run/netns/${this.space(index)}`;
    return ["nsenter", network, "unshare", "--mount", "--propagation", "slave"];
  }

  static create(nodes: number): TestNetwork {
    if (nodes > NODES_MAX) throw new Error(`a network has at most ${NODES_MAX} nodes`);
    removeLeftovers();
    const first = (((firstOffset + networks) * WORKERS + worker) % NETWORKS) * 16;
    const address = (number: number): string =>
      `198.${18 + (first >> 16)}.${(first >> 8) & 255}.${(first & 255) + number}`;
    const addresses = Array.from({ length: nodes }, (_, index) => address(index + 2));
    const network = new TestNetwork(
      `at${process.pid}-${networks++}`,
      (index) => address(index + 2),
      addresses,
    );
    const { bridge } = network;
    try {
      ip(
        null,
        `link add ${bridge} address ${BRIDGE_ADDRESS} type bridge`,
        `address add ${address(1)}/28 dev ${bridge}`,
        `link set ${bridge} up`,
      );
      for (const [index, own] of addresses.entries()) network.addNode(index, own);
    } catch (reason) {
      network.close();
      throw reason;
    }
    return network;
  }

  private space(index: number): string {
    return `${this.bridge.replace("at", "atoll-")}-${index}`;
  }

  private addNode(index: number, address: string): void {
    const space = this.space(index);
    const cable = `${this.bridge}-${index}`;
    ip(
      null,
      `netns add ${space}`,
      `link add ${cable} type veth peer name eth0 netns ${space}`,
      `link set ${cable} master ${this.bridge} up`,
    );
    ip(space, `address add ${address}/28 dev eth0`, "link set eth0 up", "link set lo up");
  }

  /** From now on, everything that node `from` sends to these nodes is lost. */
  cut(from: number, ...to: readonly number[]): void {
    const targets = to.map((index) => this.addresses[index]);
    const commands = targets.map(
      (address) => `neighbour replace ${address} dev eth0 lladdr ${NOWHERE} nud permanent`,
    );
    ip(this.space(from), ...commands);
  }

  /**
   * Hinders what node `from` sends to these nodes, or only what it sends from one port. It needs `tc`, but not netem,
   * which many kernels lack.
   */
  hinder(from: number, to: readonly number[], hindrance: Hindrance, port?: number): void {
    const source = port === undefined ? "" : `match ip sport ${port} 0xffff`;
    // A queue without room loses all. The low bits of the IP checksum choose the packets for it.
    const [rate, packetsMax, mask] =
      "losesOneIn" in hindrance
        ? [1000, 0, hindrance.losesOneIn - 1]
        : [hindrance.kilobitsPerSecond, 100, 0];
    const filter = (index: number): string =>
      `filter add dev eth0 parent 1: protocol ip u32 ${source} match ip dst ${this.addresses[index]} match u8 0 ${mask.toString(16)} at 11 flowid 1:1`;
    batch("tc", this.space(from), [
      "qdisc add dev eth0 root handle 1: htb",
      `class add dev eth0 parent 1: classid 1:1 htb rate ${rate}kbit`,
      `qdisc add dev eth0 parent 1:1 pfifo limit ${packetsMax}`,
      ...to.map(filter),
    ]);
    this.hindered.add(from);
  }

  /**
   * From now on, each packet between two nodes is lost with this probability. The bridge drops it, so the sender's
   * kernel does not know. Returns a function that counts the packets so far.
   */
  loseAtRandom(probability: number): () => { lost: number; delivered: number } {
    const ownAddress = Buffer.from(this.address(-1).split(".").map(Number)).readUInt32BE();
    // Classic BPF. Each line has an operation, the jumps for true and false, and an operand.
    const program = [
      "32 0 0 26", // Load the source address.
      `21 4 0 ${ownAddress}`, // If the test has sent the packet, jump to the last line.
      `32 0 0 ${0xfffff038}`, // Load a random number.
      `53 1 0 ${Math.floor(probability * 0xffffffff)}`, // If it is at least this large, skip a line.
      `6 0 0 ${0x10001}`, // Choose class 1:1, whose queue has no room.
      `6 0 0 ${0x10002}`, // Choose class 1:2, which only counts.
      "6 0 0 0",
    ];
    const cables = this.addresses.map((_, index) => `dev ${this.bridge}-${index}`);
    for (const cable of cables) {
      batch("tc", null, [
        `qdisc add ${cable} root handle 1: htb`,
        `class add ${cable} parent 1: classid 1:1 htb rate 1gbit`,
        `class add ${cable} parent 1: classid 1:2 htb rate 1gbit`,
        `qdisc add ${cable} parent 1:1 pfifo limit 0`,
        `qdisc add ${cable} parent 1:2 pfifo limit 1000`,
        `filter add ${cable} parent 1: protocol ip bpf bytecode "${program.length},${program}"`,
      ]);
    }
    return () => {
      const counts = { lost: 0, delivered: 0 };
      for (const cable of cables) {
        const { stdout } = Bun.spawnSync(["tc", "-s", "-j", "qdisc", "show", ...cable.split(" ")]);
        for (const { parent, drops, packets } of JSON.parse(String(stdout))) {
          if (parent === "1:1") counts.lost += drops;
          if (parent === "1:2") counts.delivered += packets;
        }
      }
      return counts;
    };
  }

  /** Pulls or plugs a node's cable. Without it, nobody hears that its processes end, as when power is lost. */
  plug(index: number, isPlugged: boolean): void {
    const cable = `${this.bridge}-${index}`;
    ip(null, `link set ${cable} ${isPlugged ? `master ${this.bridge}` : "nomaster"}`);
  }

  /** Gives nodes other addresses of this network, by index. */
  move(addresses: ReadonlyMap<number, string>): void {
    for (const [index, address] of addresses) {
      this.addresses[index] = address;
      ip(this.space(index), "address flush dev eth0", `address add ${address}/28 dev eth0`);
    }
    for (const index of this.addresses.keys()) ip(this.space(index), "neighbour flush dev eth0");
    ip(null, `neighbour flush dev ${this.bridge}`);
  }

  /** Gives a node a second address, such as 192.0.2.10/24. Only the other nodes have a route to it. */
  addAddress(index: number, address: string): void {
    ip(this.space(index), `address add ${address} dev eth0`);
  }

  /** Makes all connections work again. */
  heal(): void {
    for (const index of this.addresses.keys()) {
      ip(this.space(index), "neighbour flush dev eth0 nud permanent");
      if (this.hindered.delete(index)) batch("tc", this.space(index), ["qdisc del dev eth0 root"]);
    }
  }

  /** The nodes must have ended. */
  close(): void {
    for (const index of this.addresses.keys()) remove("netns", this.space(index));
    remove("link", this.bridge);
  }
}

/** After a failure, some parts may not exist. */
function remove(kind: "netns" | "link", name: string): void {
  Bun.spawnSync(["ip", kind, "delete", name], { stderr: "ignore" });
}

/** Ends what a test process has left that was killed. */
function removeLeftovers(): void {
  const leftovers = (text: string, name: RegExp): string[] =>
    [...text.matchAll(name)].filter(([, pid]) => !existsSync(`/proc/${pid}`)).map(([all]) => all);
  for (const space of leftovers(ip(null, "netns list"), /^atoll-(\d+)-\d+-\d+/gm)) {
    for (const pid of ip(null, `netns pids ${space}`).match(/\d+/g) ?? []) {
      process.kill(Number(pid), "SIGKILL");
    }
    remove("netns", space);
  }
  for (const bridge of leftovers(ip(null, "link show type bridge"), /\bat(\d+)-\d+(?=:)/g)) {
    remove("link", bridge);
  }
}

let probed: { readonly reason: string | undefined } | undefined;

/**
 * Returns why there can be no networks here, or undefined if there can. This decides both which tests are skipped, and
 * whether sites use the loopback interface.
 */
export function missingNetwork(): string | undefined {
  if (process.env["ATOLL_LOOPBACK"] === "1") return "ATOLL_LOOPBACK=1 turns network namespaces off";
  probed ??= { reason: probeNetwork() };
  return probed.reason;
}

function probeNetwork(): string | undefined {
  if (process.getuid?.() !== 0) return "needs root";
  if (Bun.which("ip") === null) return "no ip here";
  try {
    TestNetwork.create(1).close();
    return undefined;
  } catch (reason) {
    return `no network namespaces: ${reason instanceof Error ? reason.message : reason}`;
  }
}

/** Like `test`, for a test that needs a `TestNetwork`. */
export function testWithNetwork(name: string, body: () => Promise<void>, timeoutMs?: number): void {
  const reason = missingNetwork();
  if (reason === undefined) test(name, body, timeoutMs);
  else standIn(name, reason);
}

/** An address of this machine that is not one of the loopback interface. */
export const outsideAddress = Object.values(networkInterfaces())
  .flatMap((list) => list ?? [])
  .find(({ family, internal }) => family === "IPv4" && !internal)?.address;

/** Like `test`, for a test that needs `outsideAddress`. */
export const testWithOutsideAddress = unless(
  outsideAddress ? undefined : "no network interface",
  test,
);
