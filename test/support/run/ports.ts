/** Ports on 127.0.0.1 for servers that a test starts. */

/** The port of the cluster bus is the client port plus this. */
export const BUS_PORT_OFFSET = 10_000;

const FIRST_PORT = 12_000;
const PORTS_PER_WORKER = 1250;
export const WORKERS = 8;

/** The number of this process among those of a test run. */
export const worker = Number(process.env["BUN_TEST_WORKER_ID"] ?? process.pid) % WORKERS;

// A port looks free until its server has started, and while that restarts. So each process of a test run has its own range,
// and takes one port after the other.
const rangeStart = FIRST_PORT + worker * PORTS_PER_WORKER;
let nextOffset = Math.floor(Math.random() * PORTS_PER_WORKER);

/** Returns a free port whose bus port is also free. Both are below the range that the system assigns itself. */
export function freePort(): number {
  return freePorts(1);
}

/** Returns the first of `count` consecutive ports that are all free, together with their bus ports. */
export function freePorts(count: number): number {
  for (;;) {
    if (nextOffset + count > PORTS_PER_WORKER) nextOffset = 0;
    const first = rangeStart + nextOffset;
    nextOffset += count;
    const ports = Array.from({ length: count }, (_, index) => first + index);
    if (ports.every((port) => isFree(port) && isFree(port + BUS_PORT_OFFSET))) return first;
  }
}

function isFree(port: number): boolean {
  try {
    Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } }).stop(true);
    return true;
  } catch {
    return false;
  }
}
