/**
 * Sets up two network namespaces joined by a slow link. It needs root, `tc`, and Debian's vde-switch and
 * vde-wirefilter.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../../support/run/programs.ts";
import { until } from "../../support/servers/server.ts";

let lines = 0;

export class FarLine implements AsyncDisposable {
  static readonly centreHost = "198.18.0.2";
  private readonly name = `far${process.pid}${lines++}`;
  private readonly directory = mkdtempSync(join(tmpdir(), "atoll-line-"));
  private readonly children: Bun.Subprocess[] = [];

  /** Begins a command that runs at one end. */
  at(end: "s" | "c"): string[] {
    return ["ip", "netns", "exec", this.name + end];
  }

  /** `delayMs` is that of each direction. */
  async open(kilobits: number, delayMs: number) {
    const site = `${this.name}s`;
    const centre = `${this.name}c`;
    const socket = join(this.directory, "hub");
    const start = (...words: string[]) =>
      this.children.push(Bun.spawn(words, { stdio: ["pipe", "ignore", "ignore"] }));
    const exists = (tap: string) => Bun.file(`/sys/class/net/${tap}/address`).exists();
    start("vde_switch", "--hub", "--tap", site, "--sock", socket);
    await until(
      async () => (await exists(site)) && Bun.spawnSync(["test", "-S", `${socket}/ctl`]).success,
    );
    start("wirefilter", "-v", `${socket}:tap://${centre}`, "-d", `${delayMs}`);
    await until(() => exists(centre));
    for (const [at, name] of [site, centre].entries()) {
      await Bun.$`ip netns add ${name} && ip link set ${name} netns ${name}`;
      const inside = `sysctl -qw net.ipv6.conf.all.disable_ipv6=1 && ip link set lo up &&
        ip address add 198.18.0.${at + 1}/30 dev ${name} && ip link set ${name} address 02:00:00:00:00:0${at + 1} up &&
        ip neighbour add 198.18.0.${2 - at} lladdr 02:00:00:00:00:0${2 - at} dev ${name} &&
        tc qdisc add dev ${name} root handle 1: htb default 1 &&
        tc class add dev ${name} parent 1: classid 1:1 htb rate ${kilobits}kbit &&
        tc qdisc add dev ${name} parent 1:1 pfifo limit 100`;
      await outputOf(["ip", "netns", "exec", name, "sh", "-c", inside]);
    }
  }

  /** What the site has sent and received, with all headers. */
  async bytes(): Promise<{ sent: number; received: number }> {
    const tap = `${this.name}s`;
    const [{ stats64 }] = JSON.parse(
      await outputOf(["ip", "-n", tap, "-s", "-j", "link", "show", tap]),
    );
    return { sent: stats64.tx.bytes, received: stats64.rx.bytes };
  }

  async [Symbol.asyncDispose]() {
    for (const child of this.children) child.kill("SIGKILL");
    await Promise.all(this.children.map(({ exited }) => exited));
    for (const end of "sc") Bun.spawnSync(["ip", "netns", "delete", this.name + end]);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
