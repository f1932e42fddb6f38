/**
 * Formats and parses the list of those ports of a site's nodes that are not announced on the cluster bus. A box
 * collects them for the node that serves the box's Sentinel port.
 */

/** 0 means that the node has no such port, or runs a release that does not report it. */
export interface NodePorts {
  readonly id: string;
  readonly plainPort: number;
  readonly sentinelPort: number;
}

export function textOfNodePorts(nodes: readonly NodePorts[]): string {
  return nodes
    .map(({ id, plainPort, sentinelPort }) => `${id}:${plainPort}:${sentinelPort}`)
    .join();
}

export function readNodePorts(text: string): NodePorts[] {
  return [...text.matchAll(/(\w{40}):(\d{1,5}):(\d{1,5})/g)].map(
    ([, id = "", plain, sentinel]) => ({
      id,
      plainPort: Number(plain),
      sentinelPort: Number(sentinel),
    }),
  );
}
