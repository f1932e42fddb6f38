/**
 * Checks that the ports of a box do not clash with each other, before the box or one of its nodes starts. The rows of
 * `option-table.ts` say which options open ports.
 */
import { PORT_MAX } from "../base/net/ip.ts";
import { busPortIncrement } from "../cluster/limits.ts";
import { addedPortsProblem, busPortsProblem } from "../supervisor/port-ranges.ts";
import { type BoxRow, boxRows } from "./option-table.ts";
import { BOX_PORT_DISTANCE, type BoxOptions, PORTS_PER_BOX } from "./options.ts";

interface Span {
  readonly first: number;
  readonly count: number;
}

interface OptionSpan extends Span {
  readonly option: string;
}

/** Checks `http-port` and the single ports against all that the box reserves, however few nodes it runs at present. */
export function reservedPortsProblem(options: BoxOptions, httpPort: number): string | undefined {
  const reserved: Span[] = [
    { first: options.port, count: PORTS_PER_BOX },
    { first: options.port + busPortIncrement, count: PORTS_PER_BOX },
    boxPortOf(options),
    ...spansOf(options, "range", PORTS_PER_BOX),
  ];
  if (httpPort !== 0) {
    const http = { first: httpPort, count: PORTS_PER_BOX };
    const problem = httpPortsProblem(http, reserved);
    if (problem !== undefined) return problem;
    reserved.push(http);
  }
  reserved.push(...spansOf(options, "spare", 1));
  for (const single of spansOf(options, "single", 1)) {
    if (reserved.some((other) => overlap(single, other))) return takenText(single);
    reserved.push(single);
  }
  return undefined;
}

/** Returns why a box with this many nodes cannot start with its ports, or undefined. */
export function nodePortsProblem(options: BoxOptions, nodes: number): string | undefined {
  const boxPort = boxPortOf(options);
  const clash = spansOf(options, "range", nodes).find((range) => overlap(range, boxPort));
  if (clash !== undefined)
    return `port ${boxPort.first} is reserved for connections between boxes; choose another --${clash.option}`;
  const used = [
    boxPort,
    ...[0, busPortIncrement].map((offset) => ({ first: options.port + offset, count: nodes })),
    ...spansOf(options, "range", nodes),
  ];
  const taken = spansOf(options, "spare", 1).find((spare) =>
    used.some((span) => overlap(spare, span)),
  );
  if (taken !== undefined) return takenText(taken);
  return busPortsProblem({ nodes, port: options.port }) ?? rangesProblem(options, nodes);
}

/** Returns why the ranges that the options add have no room for this many nodes, or undefined. */
export function rangesProblem(options: BoxOptions, nodes: number): string | undefined {
  const added = spansOf(options, "range", nodes).map(({ option, first }) => [option, first]);
  return addedPortsProblem({ nodes, port: options.port }, Object.fromEntries(added));
}

function takenText({ first, option }: OptionSpan): string {
  return `the box needs port ${first} for something else; choose another --${option}`;
}

function httpPortsProblem(http: Span, reserved: readonly Span[]): string | undefined {
  const last = http.first + http.count - 1;
  const need = `http-port counts up from ${http.first} to ${last} for the nodes`;
  if (reserved.some((other) => overlap(http, other)))
    return `${need}, but the box needs some of those ports for other purposes`;
  return last > PORT_MAX ? `${need}, but the highest possible port is ${PORT_MAX}` : undefined;
}

/** Returns `count` ports for each option of this kind that is given and not 0. */
function spansOf(options: BoxOptions, kind: BoxRow["ports"], count: number): OptionSpan[] {
  return boxRows.flatMap(([option, row]) => {
    const first = row.ports === kind ? Number(row.valueIn(options) ?? 0) : 0;
    return first === 0 ? [] : [{ option, first, count }];
  });
}

function boxPortOf({ port }: BoxOptions): Span {
  return { first: port + BOX_PORT_DISTANCE, count: 1 };
}

function overlap(one: Span, other: Span): boolean {
  return one.first < other.first + other.count && other.first < one.first + one.count;
}

/** Returns how many nodes a change of shape may give the box. The operator's firewall may allow no further ports. */
export function nodeCountMaxOf(options: BoxOptions): number {
  let count = PORTS_PER_BOX;
  while (count > 1 && nodePortsProblem(options, count) !== undefined) count--;
  return count;
}
