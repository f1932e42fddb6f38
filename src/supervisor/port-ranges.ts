/** Checks that the port ranges for the nodes of one machine neither overlap nor exceed the highest port number. */
import { PORT_MAX } from "../base/net/ip.ts";
import { busPortIncrement } from "../cluster/limits.ts";

export interface PortRanges {
  readonly nodes: number;
  /** The port of the first node. The others have the following ports. */
  readonly port: number;
  /** The same for the plain ports. Undefined or 0: there are none. */
  readonly plainPort?: number | undefined;
  /** The same for the dashboard, if --dashboard-port has set it. 0: it is off. */
  readonly dashboardPort?: number | undefined;
}

/** Returns why these nodes cannot have bus ports, or undefined. */
export function busPortsProblem({ nodes, port }: PortRanges): string | undefined {
  const lastBusPort = port + nodes - 1 + busPortIncrement;
  if (lastBusPort > PORT_MAX) {
    return (
      `${nodes} nodes starting at port ${port} need bus ports up to ${lastBusPort}; ` +
      `the highest possible port is ${PORT_MAX}`
    );
  }
  return nodes > busPortIncrement ? "too many nodes" : undefined;
}

/** The first port of each further range, by the name of its option. Undefined or 0: the range is not used. */
type AddedRanges = Readonly<Record<string, number | undefined>>;

/** Returns why the further ranges, such as the plain ports, do not go with the other ports, or undefined. */
export function addedPortsProblem(
  shape: PortRanges & { readonly sentinel?: true },
  added: AddedRanges = { "plain-port": shape.plainPort, "dashboard-port": shape.dashboardPort },
): string | undefined {
  const { nodes, port, sentinel } = shape;
  const range = (first: number): string => `${first} to ${first + nodes - 1}`;
  const taken = new Map([["ports", port]]);
  if (!sentinel) taken.set("bus ports", port + busPortIncrement);
  for (const [option, wanted] of Object.entries(added)) {
    if (!wanted) continue;
    const use = option.replace(/-port$/, "");
    const need = `${nodes} nodes need the ${use} ports ${range(wanted)}`;
    if (wanted + nodes - 1 > PORT_MAX) return `${need}; the highest possible port is ${PORT_MAX}`;
    for (const [name, first] of taken) {
      if (Math.abs(first - wanted) >= nodes) continue;
      return `${need}, but their ${name} are ${range(first)}; choose another --${option}`;
    }
    taken.set(`${use} ports`, wanted);
  }
  return undefined;
}
