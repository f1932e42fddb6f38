/** The servers and sentinels around a core under test. They do little by themselves: the test sets their fields. */
import type { Reply } from "../../../src/resp/reply.ts";

export const status = (text: string): Reply => ({ type: "status", text, items: [] });
export const failure = (text: string): Reply => ({ type: "error", text, items: [] });
export const string = (text: string): Reply => ({ type: "string", text, items: [] });
const integer = (value: number): Reply => ({ type: "integer", text: String(value), items: [] });

/** A reply to IS-MASTER-DOWN-BY-ADDR. */
export function opinion(isDown: boolean, leader: string, epoch: number): Reply {
  const items = [integer(Number(isDown)), string(leader), integer(epoch)];
  return { type: "array", text: "", items };
}

export abstract class Fake {
  /** `frozen` accepts connections and keeps the requests for later. `dead` has no connections. */
  health: "well" | "frozen" | "dead" = "well";
  /** By the name of a command: what it gets instead of being run. */
  readonly replies: Record<string, Reply | undefined> = {};
  /** The requests that were sent to it, with spaces between the words. */
  readonly got: string[] = [];
  connections = 0;

  constructor(
    readonly host: string,
    readonly port: number,
  ) {}

  requests(pattern: RegExp): string[] {
    return this.got.filter((request) => pattern.test(request));
  }

  answer(words: readonly string[]): Reply {
    return this.replies[words[0]!] ?? (words[0] === "PING" ? status("PONG") : this.run(words));
  }

  protected abstract run(words: readonly string[]): Reply;
}

export class FakeServer extends Fake {
  /** Fields of INFO. Those that are undefined are left out. */
  readonly info: Record<string, string | number | undefined>;
  /** The replicas that it lists. */
  listed: { host: string; port: number }[] = [];
  /** Whether its link comes up as soon as it is told of a primary. */
  syncsAtOnce = true;

  constructor(host: string, primaryHost?: string) {
    super(host, 6379);
    this.info = {
      run_id: `run-${host}`,
      loading: 0,
      rdb_last_load_keys_loaded: 5,
      aof_enabled: 0,
      role: "master",
      master_failover_state: "no-failover",
      master_replid: "first",
      master_replid2: "0".repeat(40),
      slave_repl_offset: 100,
      db0: "keys=5,expires=0",
    };
    if (primaryHost !== undefined) this.follow(primaryHost);
  }

  follow(host: string, port = "6379"): void {
    const master_link_status = this.syncsAtOnce ? "up" : "down";
    Object.assign(this.info, { role: "slave", master_host: host, master_port: port });
    Object.assign(this.info, { master_link_status });
  }

  promote(): void {
    const { info } = this;
    if (info.role === "master") return;
    info.role = "master";
    info.master_replid2 = info.master_replid;
    info.master_replid = `history-${this.host}`;
  }

  infoText(): string {
    const fields = Object.entries(this.info).filter(([, value]) => value !== undefined);
    const listed = this.listed.map(({ host, port }, at) => [
      `slave${at}`,
      `ip=${host},port=${port},state=online`,
    ]);
    return `# Server\r\n${[...fields, ...listed].map(([name, value]) => `${name}:${value}\r\n`).join("")}`;
  }

  protected run([name, first = "", second]: readonly string[]): Reply {
    if (name === "INFO") return string(this.infoText());
    if (name === "SLAVEOF" && first === "NO") this.promote();
    else if (name === "SLAVEOF") this.follow(first, second);
    return status("OK");
  }
}

export class FakePeer extends Fake {
  seesDown = false;
  vote = { leader: "*", epoch: 0 };
  /** What its hellos say. It takes over a later configuration from ours. */
  claim = { host: "10.0.0.1", epoch: 0 };

  constructor(
    host: string,
    readonly id: string,
  ) {
    super(host, 26379);
  }

  hello(name = "m"): string {
    const { host, epoch } = this.claim;
    return [this.host, this.port, this.id, epoch, name, host, 6379, epoch].join();
  }

  protected run([name, , message = "", , epochText, leader = "*"]: readonly string[]): Reply {
    if (name === "PUBLISH") {
      const [host = "", , epoch] = message.split(",").slice(5);
      if (Number(epoch) > this.claim.epoch) this.claim = { host, epoch: Number(epoch) };
    }
    if (name !== "SENTINEL") return status("OK");
    if (leader === "*") return opinion(this.seesDown, "*", 0);
    if (Number(epochText) > this.vote.epoch) this.vote = { leader, epoch: Number(epochText) };
    return opinion(this.seesDown, this.vote.leader, this.vote.epoch);
  }
}
