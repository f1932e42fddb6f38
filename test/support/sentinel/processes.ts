/**
 * A primary with a password, its replicas and its sentinels, as processes of the built executable, of Redis, or of both.
 * `ATOLL_OTHER_REDIS` names a program to use instead of `redis-server`, such as that of Redis 8 or Valkey.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { missingQuietVariables } from "../../../src/io/process/quiet-runtime.ts";
import type { Reply } from "../clients/resp-client.ts";
import { useExecutable } from "../cluster/cluster.ts";
import { isTestRun, orSoak } from "../run/effort.ts";
import { scaled } from "../run/machine-speed.ts";
import { freePorts } from "../run/ports.ts";
import { pace } from "../run/time.ts";
import { here, Member, type NodeKind, type Place } from "../servers/member.ts";
import { atollCommand, type ServerOptions, until } from "../servers/server.ts";

export const GROUP = "group";
export const PASSWORD = "secret";
/** Generous: after split votes, Redis's sentinels wait twice the failover timeout. */
export const SETTLE_MS = 60_000;

const DOWN_AFTER_MS = scaled(500);
const FAILOVER_TIMEOUT_MS = scaled(2000);
/** For SENTINEL DEBUG. */
const SHORT_PERIODS = Object.entries({
  "info-period": 500,
  "ping-period": 200,
  "ask-period": 200,
  "publish-period": 200,
  "tilt-period": 1000,
  "min-link-reconnect-period": 1000,
}).flat();

const redisProgram = process.env["ATOLL_OTHER_REDIS"] ?? "redis-server";
/** Saves each process of a test its second start. */
const env = isTestRun ? missingQuietVariables() : {};

/** Starts with the file as its last process has left it. */
abstract class ConfiguredMember extends Member {
  get file(): string {
    return join(this.directory, "member.conf");
  }

  get config(): string {
    return readFileSync(this.file, "latin1");
  }

  configure(lines: readonly string[]): void {
    const own = [`port ${this.port}`, `bind ${this.host}`, `dir ${this.directory}`];
    writeFileSync(this.file, `${[...own, "protected-mode no", ...lines].join("\n")}\n`);
  }

  override toString(): string {
    return `${this.kind} ${this.address}`;
  }
}

export class DataServer extends ConfiguredMember {
  protected override password = PASSWORD;

  protected startOptions(): ServerOptions {
    return {
      command: [...(this.kind === "redis" ? [redisProgram] : atollCommand()), this.file],
      env,
    };
  }

  /** Returns "primary", or the address of its primary if the link works. */
  async follows(): Promise<string> {
    const [role, host, port, link] = (await this.must("ROLE")) as Reply[];
    if (role === "master") return "primary";
    return link === "connected" ? `${host}:${port}` : `${host}:${port} (${link})`;
  }
}

export class SentinelProcess extends ConfiguredMember {
  hasShortPeriods = true;

  protected startOptions(): ServerOptions {
    return {
      command:
        this.kind === "redis"
          ? [redisProgram, this.file, "--sentinel"]
          : [...atollCommand(), "sentinel", this.file],
      env,
    };
  }

  override async start(): Promise<void> {
    await super.start();
    if (this.hasShortPeriods) await this.must("SENTINEL", "DEBUG", ...SHORT_PERIODS);
  }

  async id(): Promise<string> {
    return String(await this.must("SENTINEL", "MYID"));
  }

  /** Sends SENTINEL FAILOVER, which is refused while the last answer of the replica is too old. */
  async beginFailover(...mode: string[]): Promise<void> {
    let reply = "";
    const isDecided = async (): Promise<boolean> => {
      reply = String(await this.call("SENTINEL", "FAILOVER", GROUP, ...mode));
      return !reply.includes("NOGOODSLAVE");
    };
    await until(isDecided, SETTLE_MS, () => "a replica that can be promoted");
    if (reply !== "OK") throw new Error(`SENTINEL FAILOVER at ${this.port}: ${reply}`);
  }

  /** The address that it gives to clients. */
  async primaryAddress(): Promise<string> {
    return ((await this.must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP)) as Reply[]).join(":");
  }

  async primary(): Promise<Fields> {
    return fieldsOf(await this.must("SENTINEL", "MASTER", GROUP));
  }

  async list(what: "REPLICAS" | "SENTINELS"): Promise<Fields[]> {
    return ((await this.must("SENTINEL", what, GROUP)) as Reply[]).map(fieldsOf);
  }

  /** The texts of an event such as `+sdown`, from the logs of all its processes. */
  events(channel: string): string[] {
    return this.history.split("\n").flatMap((line) => line.split(` ${channel} `).slice(1));
  }
}

type Fields = Readonly<Record<string, string>>;

function fieldsOf(reply: Reply): Fields {
  const words = (reply as Reply[]).map(String);
  return Object.fromEntries(words.flatMap((word, at) => (at % 2 ? [] : [[word, words[at + 1]]])));
}

export interface GroupOptions {
  /** The first one is the primary. */
  readonly servers: readonly NodeKind[];
  readonly sentinels: readonly NodeKind[];
  /** One for each server, then one for each sentinel; by default 127.0.0.1. */
  readonly places?: readonly Place[] | undefined;
  readonly downAfterMs?: number;
  /** Leaves the periods of pings, hellos and INFO as users have them. */
  readonly hasDefaultPeriods?: boolean;
}

export class TestGroup {
  private constructor(
    readonly servers: readonly DataServer[],
    readonly sentinels: readonly SentinelProcess[],
    private readonly directory: string,
  ) {}

  /** Runs `use` with a group that has settled, with a quorum of 2. If that fails, the error has the sentinels' logs. */
  static async run<T>(options: GroupOptions, use: (group: TestGroup) => Promise<T>): Promise<T> {
    await useExecutable();
    const directory = mkdtempSync(join(tmpdir(), "atoll-sentinel-"));
    const first = freePorts(options.servers.length + options.sentinels.length);
    const seat = (index: number) =>
      [first + index, mkdtempSync(join(directory, "m")), options.places?.[index] ?? here] as const;
    const servers = options.servers.map((kind, index) => new DataServer(kind, ...seat(index)));
    const sentinels = options.sentinels.map(
      (kind, index) => new SentinelProcess(kind, ...seat(servers.length + index)),
    );
    const group = new TestGroup(servers, sentinels, directory);
    try {
      await group.form(options);
      return await use(group);
    } catch (reason) {
      if (reason instanceof Error) reason.message += group.lastLogs();
      throw reason;
    } finally {
      await Promise.all(group.members.map((member) => member.kill()));
      rmSync(group.directory, { recursive: true, force: true });
    }
  }

  get members(): Member[] {
    return [...this.servers, ...this.sentinels];
  }

  private async form(options: GroupOptions): Promise<void> {
    const [primary, ...replicas] = this.servers as [DataServer, ...DataServer[]];
    const target = `${primary.host} ${primary.port}`;
    const common = [`requirepass ${PASSWORD}`, `masterauth ${PASSWORD}`, 'save ""'];
    common.push("repl-diskless-sync-delay 0");
    primary.configure(common);
    await primary.start();
    for (const replica of replicas) replica.configure([...common, `replicaof ${target}`]);
    await startAll(replicas);
    // A sentinel that finds no replica asks again only after ten seconds.
    for (const replica of replicas)
      await until(async () => (await replica.follows()) === primary.address, SETTLE_MS);
    for (const sentinel of this.sentinels) {
      sentinel.hasShortPeriods = !options.hasDefaultPeriods;
      sentinel.configure([
        `sentinel monitor ${GROUP} ${target} 2`,
        `sentinel auth-pass ${GROUP} ${PASSWORD}`,
        `sentinel down-after-milliseconds ${GROUP} ${options.downAfterMs ?? DOWN_AFTER_MS}`,
        `sentinel failover-timeout ${GROUP} ${options.hasDefaultPeriods ? 10_000 : FAILOVER_TIMEOUT_MS}`,
      ]);
    }
    await startAll(this.sentinels);
    await this.untilSettled();
  }

  /**
   * Waits until one server is the primary, all others follow it, and all sentinels name it in the same epoch, see the
   * others at work, and have ended the failover. Members that are `away` are not asked. Returns the primary.
   */
  async untilSettled(away: readonly Member[] = []): Promise<DataServer> {
    let found: DataServer | string = "";
    const isSettled = async (): Promise<boolean> => {
      // A sentinel closes the connections of a server that it changes.
      found = await this.primaryOrObstacle(away).catch(String);
      // So many questions without a pause would keep a core busy.
      if (typeof found === "string") await pace(orSoak(120, 40));
      return typeof found !== "string";
    };
    await until(isSettled, SETTLE_MS, () => `the group to settle: ${found}`);
    return found as unknown as DataServer;
  }

  private async primaryOrObstacle(away: readonly Member[]): Promise<DataServer | string> {
    const servers = this.servers.filter((server) => !away.includes(server));
    const sentinels = this.sentinels.filter((sentinel) => !away.includes(sentinel));
    const sources = await Promise.all(servers.map((server) => server.follows()));
    const primary = servers[sources.indexOf("primary")];
    if (sources.filter((source) => source === primary?.address).length !== servers.length - 1)
      return servers.map((server, index) => `${server}: ${sources[index]}`).join(", ");
    if (primary === undefined) return "no primary";
    const epochs = new Set<string | undefined>();
    for (const sentinel of sentinels) {
      const { ip, port, flags, "config-epoch": epoch } = await sentinel.primary();
      if (`${ip}:${port}` !== primary.address || flags !== "master")
        return `${sentinel} names ${ip}:${port} (${flags}), the primary is ${primary}`;
      epochs.add(epoch);
      const seen = [...(await sentinel.list("REPLICAS")), ...(await sentinel.list("SENTINELS"))];
      for (const other of [...servers, ...sentinels]) {
        if (other === primary || other === sentinel) continue;
        const view = seen.find((each) => `${each["ip"]}:${each["port"]}` === other.address);
        // Valkey keeps this flag of a sentinel after the failover.
        const state = view?.["flags"]?.replace(",master_down", "");
        if (state !== "sentinel" && (state !== "slave" || view?.["master-link-status"] !== "ok"))
          return `${sentinel} sees ${other} as ${JSON.stringify(view)}`;
      }
    }
    return epochs.size > 1 ? `the sentinels have the epochs ${[...epochs]}` : primary;
  }

  /** Writes a key, and returns when all replicas have it. */
  async store(key: string): Promise<void> {
    const replicas = this.servers.length - 1;
    await until(async () => {
      const primary = await this.untilSettled();
      const reply = await primary.call("SET", key, "stored").catch(String);
      return (
        reply === "OK" && (await primary.call("WAIT", replicas, 2000).catch(String)) === replicas
      );
    }, SETTLE_MS);
  }

  private lastLogs(): string {
    const tail = (member: Member): string => member.history.split("\n").slice(-25).join("\n");
    return this.sentinels.map((member) => `\n--- sentinel ${member}\n${tail(member)}`).join("");
  }
}

/** Even if one fails, all have a process when this ends, so that they can be killed. */
async function startAll(members: readonly Member[]): Promise<void> {
  for (const result of await Promise.allSettled(members.map((member) => member.start())))
    if (result.status === "rejected") throw result.reason;
}
