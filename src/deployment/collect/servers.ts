/**
 * Collects the state of servers that are not in a cluster, by following replication from the first node up to the
 * primary and then down to all replicas.
 */

import { censusServersMax } from "../../base/limits.ts";
import { infoReplicas, infoText } from "../../resp/info-fields.ts";
import { THIS_MACHINE } from "../groups.ts";
import { isReplica } from "./facts.ts";
import {
  type Endpoint,
  endpointAt,
  endpointOf,
  isLocal,
  type Member,
  type Members,
  portOf,
  type Round,
} from "./round.ts";
import { isAnswer, type Reading } from "./source.ts";

interface Server extends Endpoint {
  host: string;
  role: "primary" | "replica";
  primary: string | null;
  readonly reading: Reading;
}

/**
 * A primary forgets a replica when its link ends. So `recent` has the servers of earlier collections: one of them stays
 * while it is silent, or still wants to follow the same primary.
 */
export async function collectServers(
  round: Round,
  recent: readonly Omit<Member, "reading">[],
): Promise<Members> {
  const readings = Promise.all(recent.map(({ address }) => round.source.read(address, "server")));
  const walk = new Walk(round);
  await walk.start();
  const missed = (await readings).flatMap((reading, index): Member[] => {
    const member = recent[index]!;
    if (walk.find(member, reading) !== undefined) return [];
    const primary = walk.servers.find(({ address }) => address === member.primary);
    if (primary === undefined) return [];
    const hasLeft = isAnswer(reading) && infoText(reading.info, "master_port") !== portOf(primary);
    return hasLeft ? [] : [{ ...member, reading, isMissed: true }];
  });
  return { members: [...walk.servers, ...missed] };
}

class Walk {
  readonly servers: Server[] = [];
  /** By address and by run ID. */
  private readonly byName = new Map<string, Server>();

  constructor(private readonly round: Round) {}

  async start(): Promise<void> {
    const own = this.add(this.round.own, this.round.ownReading, null);
    await Promise.all([this.up(own), this.down(own)]);
  }

  /** A server may have several addresses, but has one run ID. */
  find({ address }: Endpoint, reading: Reading): Server | undefined {
    return this.byName.get(address) ?? this.byName.get(runIdOf(reading) ?? address);
  }

  private add({ address, host }: Endpoint, reading: Reading, primary: string | null): Server {
    const follows = isAnswer(reading) ? isReplica(reading) : primary !== null;
    const role = follows ? "replica" : "primary";
    const server: Server = { address, host, reading, role, primary: follows ? primary : null };
    this.servers.push(server);
    this.byName.set(address, server).set(runIdOf(reading) ?? address, server);
    return server;
  }

  private async up(server: Server): Promise<void> {
    const { reading } = server;
    if (!isAnswer(reading) || !isReplica(reading) || this.isFull) return;
    const field = (name: string): string => infoText(reading.info, name) ?? "";
    const endpoint = this.seenFrom(server, field("master_host"), field("master_port"));
    const answer = await this.round.source.read(endpoint.address, "server");
    const known = this.find(endpoint, answer);
    const primary = known ?? this.add(endpoint, answer, null);
    server.primary = primary.address;
    if (known === undefined) await Promise.all([this.up(primary), this.down(primary, server)]);
  }

  /** `via` is the replica by which we came to this primary. */
  private async down(primary: Server, via?: Server): Promise<void> {
    const visit = async (endpoint: Endpoint): Promise<Server | undefined> => {
      const reading = await this.round.source.read(endpoint.address, "server");
      const known = this.find(endpoint, reading);
      if (known !== undefined && isLocal(known.host)) known.host = endpoint.host;
      if (known !== undefined || this.isFull) return known;
      const replica = this.add(endpoint, reading, primary.address);
      // A primary that listens on all addresses does not know its own, but its replicas do.
      const name = isAnswer(reading) ? infoText(reading.info, "master_host") : undefined;
      if (name !== undefined && isLocal(primary.host) && !isLocal(endpoint.host))
        primary.host = name;
      await this.down(replica);
      return replica;
    };
    const replicas = await Promise.all(this.replicasOf(primary).map(visit));
    if (via === undefined || replicas.includes(via) || !isLinked(via.reading)) return;
    // It is in the list, under an address that we cannot ask.
    const twin = replicas.find(
      (each) => each && !isAnswer(each.reading) && portOf(each) === portOf(via),
    );
    if (twin === undefined) return;
    this.servers.splice(this.servers.indexOf(twin), 1);
    via.host = twin.host;
  }

  /** Tools such as `redis-cli --rdb` are listed with the port 0. */
  private replicasOf(primary: Server): Endpoint[] {
    if (!isAnswer(primary.reading) || this.isFull) return [];
    return infoReplicas(primary.reading.info)
      .filter(({ host, port }) => /^\S+$/.test(host) && port > 0)
      .slice(0, censusServersMax)
      .map(({ host, port }) => this.seenFrom(primary, host, port));
  }

  /** When a server on another machine says 127.0.0.1, it means that machine. */
  private seenFrom(server: Server, host: string, port: number | string): Endpoint {
    const machine = endpointAt(server.address).host;
    const { own, ownPlace } = this.round;
    const isRemote =
      server.address === own.address ? ownPlace.machine !== THIS_MACHINE : !isLocal(machine);
    return endpointOf(isRemote && isLocal(host) ? machine : host, port);
  }

  private get isFull(): boolean {
    return this.servers.length >= censusServersMax;
  }
}

function runIdOf(reading: Reading): string | undefined {
  return isAnswer(reading) ? infoText(reading.info, "run_id") : undefined;
}

function isLinked(reading: Reading): boolean {
  return isAnswer(reading) && infoText(reading.info, "master_link_status") === "up";
}
