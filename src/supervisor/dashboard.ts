/**
 * Sets up the dashboard for `atoll up` and boxes. Each node serves it on its own port on 127.0.0.1, so that it stays
 * available if any node fails. That port is not set by a directive, so the user's `http-port` is unaffected and CONFIG
 * REWRITE does not store it.
 */
import { readFileSync } from "node:fs";
import { attempt } from "../base/attempt.ts";
import { splitArguments } from "../config/quoting.ts";
import { dashboardVariable } from "../io/net/dashboard-variable.ts";
import { readConfig } from "./config-file.ts";
import type { NodePlace, NodeProcess } from "./node.ts";
import { addedPortsProblem, type PortRanges } from "./port-ranges.ts";
import { LOOPBACK, listensOn } from "./processes.ts";

/** From the client ports; the first that fits counts. 20000 would lead from 6379 to the usual port of sentinels. */
const DISTANCES = [21_000, 22_000, -21_000, -22_000];

const OFF_FOR_TLS =
  "off, because the dashboard does not check client certificates; --dashboard-port P turns it on, without TLS";

interface DashboardLayout extends PortRanges {
  readonly tls?: true;
  readonly sentinel?: true;
}

/** Returns the port of the first node; undefined if the dashboard is off. */
export function firstDashboardPort(layout: DashboardLayout): number | undefined {
  if (layout.dashboardPort !== undefined) return layout.dashboardPort || undefined;
  // Only the owners of a certificate may reach such nodes, and every local user could open the page.
  if (layout.tls) return undefined;
  return DISTANCES.map((distance) => layout.port + distance).find(
    (dashboardPort) => addedPortsProblem({ ...layout, dashboardPort }) === undefined,
  );
}

export class UpDashboard {
  private readonly first: number | undefined;
  /** Ports that the user's settings name. The dashboard must not take one before its node has started. */
  private readonly claimed = new Set<number>();

  constructor(
    private readonly layout: DashboardLayout,
    places: readonly NodePlace[],
    serverArguments: readonly string[],
    sharedLines: readonly string[] = [],
  ) {
    const lines = places.flatMap((place) => attempt(() => readConfig(place)) ?? []);
    const settings = [
      ...[...lines, ...sharedLines].map((line) => splitArguments(line) ?? []),
      ...serverArguments.map((word, at) => [word.replace(/^--/, ""), serverArguments[at + 1]]),
    ].map(([name, value]) => `${name} ${value}`.toLowerCase());
    for (const setting of settings) {
      const [, port] = /^(?:[\w-]+-)?port (\d+)$/.exec(setting) ?? [];
      if (port !== undefined) this.claimed.add(Number(port));
    }
    const wish = settings.findLast((setting) => setting.startsWith("http-dashboard "));
    this.first = wish === "http-dashboard no" ? undefined : firstDashboardPort(layout);
  }

  /** Returns what tells a new node its port. */
  environmentOf(place: NodePlace): Record<string, string> {
    const port = this.portOf(place);
    return { [dashboardVariable]: String(port === undefined || this.claimed.has(port) ? 0 : port) };
  }

  /** Returns the lines that say where the page is, and what is not as it should be. */
  describe(nodes: readonly NodeProcess[]): string[] {
    const served = servedPorts(nodes);
    const isOffForTls = this.layout.tls && this.layout.dashboardPort === undefined;
    return [
      ...(isOffForTls ? [`Dashboard        ${OFF_FOR_TLS}`] : addressLines(served, 17)),
      ...this.warnings(nodes, served),
    ];
  }

  warnings(nodes: readonly NodeProcess[], served = servedPorts(nodes)): string[] {
    const odd = nodes.filter((node) => served.get(node) !== this.portOf(node.place));
    const earlier = odd.filter(
      ({ pid, place }) => askedPort(pid) !== Number(this.environmentOf(place)[dashboardVariable]),
    );
    const taken = odd.flatMap((node) => (earlier.includes(node) ? [] : this.portOf(node.place)));
    const lines: string[] = [];
    if (taken.length > 0) {
      lines.push(
        `[WARNING] No dashboard on port ${taken.join(", ")}: the port is in use or not permitted. ` +
          "Choose other ports with --dashboard-port.",
      );
    }
    if (earlier.length > 0) {
      const ports = earlier.map(({ place }) => place.port).join(", ");
      lines.push(
        `[WARNING] Running nodes keep their dashboard setting until they restart: ${ports}.`,
      );
    }
    return lines;
  }

  private portOf({ port }: NodePlace): number | undefined {
    return this.first === undefined ? undefined : this.first + port - this.layout.port;
  }
}

/** Returns the first address of the servers and that of the sentinels, after a title of this width. */
export function addressLines(served: ReadonlyMap<NodeProcess, number>, width: number): string[] {
  const groups = Map.groupBy(served, ([{ place }]) => place.kind === "sentinel");
  return [...groups].map(([isSentinel, entries]) => {
    const [first, ...others] = entries.map(([, port]) => port).sort((a, b) => a - b);
    const isRange = others.length > 2 && others.every((port, at) => port === first! + at + 1);
    const list = isRange ? `${others[0]} to ${others.at(-1)}` : others.join(", ");
    const title = (isSentinel ? "Sentinels' page" : "Dashboard").padEnd(width - 1);
    return `${title} http://127.0.0.1:${first}/${list && ` (also on port ${list})`}`;
  });
}

/**
 * Returns the ports that the nodes really have. It asks the kernel: a request would make each node load the page's
 * code.
 */
export function servedPorts(nodes: readonly NodeProcess[]): Map<NodeProcess, number> {
  const asked = nodes.map((node) => [node, askedPort(node.pid)] as const);
  return new Map(asked.filter(([{ pid }, port]) => port !== 0 && listensOn(pid, port, LOOPBACK)));
}

/** Returns the port with which a process was started; 0 for none. */
function askedPort(pid: number): number {
  const variables = attempt(() => readFileSync(`/proc/${pid}/environ`, "latin1")) ?? "";
  return Number(new RegExp(`(?:^|\0)${dashboardVariable}=(\\d+)`).exec(variables)?.[1] ?? 0);
}
