/** Checks whether the ports of a cluster are free, before any node is started. */

import { PORT_MAX } from "../../base/ip.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import { listenErrorCode } from "../../io/net/listen.ts";
import { errorCodeText } from "../../io/system-error.ts";

/** Returns an error text for the first port that cannot be used, or undefined when all are free. */
export function portProblem(
  host: string,
  ports: readonly number[],
  hasBus: boolean,
): string | undefined {
  for (const port of withBusPorts(ports, hasBus)) {
    const problem = listenProblem(host, port);
    if (problem === undefined) continue;
    const client = ports.includes(port) ? port : port - busPortIncrement;
    const what = port === client ? `port ${port}` : `port ${port} (cluster bus of ${client})`;
    if (problem !== "EADDRINUSE")
      return `cannot listen on ${host} ${what}: ${errorCodeText(problem)}`;
    const free = freePorts(host, ports, hasBus);
    const other = free === undefined ? "another --port" : `--port ${free}`;
    return `${what} on ${host} is in use; stop the program that uses it, or choose ${other}`;
  }
  return undefined;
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
