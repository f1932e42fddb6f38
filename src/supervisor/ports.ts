/** Checks whether the ports of nodes and of a box are free, before they are started. */

import { PORT_MAX } from "../base/net/ip.ts";
import { busPortIncrement } from "../cluster/limits.ts";
import { listenErrorCode } from "../io/net/listen.ts";
import { errorCodeText } from "../io/system-error.ts";
import type { NodePlace } from "./node.ts";

/**
 * Returns an error text for the first port that cannot be used, or undefined when all are free. `isFixed`: the
 * user cannot choose another --port.
 */
export function portProblem(
  host: string,
  ports: readonly number[],
  { hasBus, isFixed }: { readonly hasBus: boolean; readonly isFixed?: boolean },
): string | undefined {
  for (const port of withBusPorts(ports, hasBus)) {
    const problem = listenProblem(host, port);
    if (problem === undefined) continue;
    const client = ports.includes(port) ? port : port - busPortIncrement;
    const what = port === client ? `port ${port}` : `port ${port} (cluster bus of ${client})`;
    if (isFixed) return problemText(host, what, problem);
    const free = problem === "EADDRINUSE" ? freePorts(host, ports, hasBus) : undefined;
    const other = free === undefined ? "another --port" : `--port ${free}`;
    return problemText(host, what, problem, other);
  }
  return undefined;
}

/** Does the same for the plain ports and the Sentinel ports of these nodes. */
export function plainPortProblem(places: readonly NodePlace[]): string | undefined {
  for (const place of places) {
    for (const use of ["plain", "sentinel"] as const) {
      const port = place[`${use}Port`];
      const problem = port === undefined ? undefined : listenProblem(place.host, port);
      if (problem === undefined) continue;
      const what = `port ${port} (${use} port of ${place.port})`;
      return problemText(place.host, what, problem, `another --${use}-port`);
    }
  }
  return undefined;
}

/** Does the same for the port on which a box talks to the others. */
export function boxPortProblem(host: string, port: number, isFixed: boolean): string | undefined {
  const problem = listenProblem(host, port);
  const other = isFixed ? undefined : "another --port";
  return problem && problemText(host, `port ${port} (for the other boxes)`, problem, other);
}

function problemText(host: string, what: string, code: string, otherChoice?: string): string {
  if (code !== "EADDRINUSE") return `cannot listen on ${host} ${what}: ${errorCodeText(code)}`;
  const choice = otherChoice === undefined ? "" : `, or choose ${otherChoice}`;
  return `${what} on ${host} is in use; stop the program that uses it${choice}`;
}

/** Returns the first port of a free range of the same length. Tries steps of 100 above the requested ports. */
function freePorts(host: string, ports: readonly number[], hasBus: boolean): number | undefined {
  const [first = 0] = ports;
  const last = PORT_MAX - busPortIncrement - ports.length;
  for (let candidate = first + 100; candidate <= last; candidate += 100) {
    const wanted = ports.map((_, index) => candidate + index);
    const all = withBusPorts(wanted, hasBus);
    if (all.every((port) => listenProblem(host, port) === undefined)) return candidate;
  }
  return undefined;
}

function withBusPorts(ports: readonly number[], hasBus: boolean): number[] {
  return [...ports, ...(hasBus ? ports.map((port) => port + busPortIncrement) : [])];
}

function listenProblem(host: string, port: number): string | undefined {
  try {
    const listener = Bun.listen({ hostname: host, port, exclusive: true, socket: { data() {} } });
    listener.stop(true);
    return undefined;
  } catch (error) {
    return listenErrorCode(error, host);
  }
}
