/** What the tests of the closed bus share. */
import { afterAll, afterEach, expect } from "bun:test";
import { clientsPassword } from "../../../src/secret/derived.ts";
import { newSecretText, Secret } from "../../../src/secret/secret.ts";
import {
  type ClusterMember,
  TestCluster,
  type TestClusterOptions,
} from "../../support/cluster/cluster.ts";
import { SecretFiles } from "../../support/cluster/secrets.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";

export const older = newSecretText();
export const newer = newSecretText();
export const passwordOf = (text: string): string => clientsPassword(new Secret(text));
export const atolls = (count: number): "atoll"[] => new Array(count).fill("atoll");

/** Returns files and a way to start clusters, which are removed after the tests. */
export function useClusters() {
  const files = new SecretFiles();
  const clusters: TestCluster[] = [];
  afterEach(() => Promise.all(clusters.splice(0).map((cluster) => cluster.stop())));
  afterAll(() => files.remove());
  const start = async (options: TestClusterOptions): Promise<TestCluster> => {
    const cluster = await TestCluster.start({ nodeTimeoutMs: scaled(4000), ...options });
    clusters.push(cluster);
    return cluster;
  };
  return { files, start };
}

export async function busField(member: ClusterMember, name: string): Promise<string | undefined> {
  return (await member.fields("cluster")).get(`cluster_bus_${name}`);
}

export function untilBusField(member: ClusterMember, name: string, value: string | number) {
  const holds = async () => (await busField(member, name)) === String(value);
  return until(holds, 20_000, () => `${name}:${value} at ${member.port}; its log:\n${member.log}`);
}

/** Returns CLUSTER NODES without the times of pings and the states of links. */
export async function nodesSeenBy(member: ClusterMember): Promise<string[]> {
  const lines = String(await member.must("CLUSTER", "NODES"))
    .trim()
    .split("\n");
  return lines.map((line) => line.replace(/ \d+ \d+ (\d+) (?:dis)?connected/, " $1")).sort();
}

export function refusalsLoggedBy(member: ClusterMember): string[] {
  return member.log.match(/Cannot establish a cluster bus link with .*/g) ?? [];
}

export function expectNoFailover({ members }: TestCluster): void {
  for (const { history } of members)
    expect(history).not.toMatch(/as failing|FAIL message|election/i);
}
