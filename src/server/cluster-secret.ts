/**
 * Reads `cluster-bus-secret-file`, and applies its secrets to the cluster bus and the ACL users whenever the file or
 * the related directives change.
 */

import { fromByteText, toByteText } from "../base/bytes/bytes.ts";
import { absolutePath } from "../io/files/path.ts";
import type { TcpClusterBus } from "../io/net/cluster-bus.ts";
import type { ServerTls } from "../io/net/server-tls.ts";
import { secretUsers } from "../node/access/secret-users.ts";
import type { BareNode } from "../node/bare-node.ts";
import { secretCheckMs } from "../secret/limits.ts";
import { guessableText } from "../secret/secret.ts";
import { fingerprints, readSecrets, SecretWatcher } from "../secret/secret-file.ts";

export class ClusterSecret {
  private watcher: SecretWatcher | undefined;
  /** The value of the directive that `watcher` was made for. */
  private file = "";
  private checkedMs = 0;

  constructor(
    private readonly node: BareNode,
    private readonly bus: TcpClusterBus,
    private readonly tls: ServerTls,
  ) {}

  /** Must be called before the bus listens. Returns the reason if the node cannot start. */
  start(): string | undefined {
    const { configuration, cron } = this.node;
    configuration.onChange(
      [
        "cluster-bus-secret-file",
        "cluster-bus-accept-open",
        "cluster-secret-users",
        "cluster-secret-tls",
      ],
      () => this.configure(),
    );
    cron.add(this);
    return this.configure();
  }

  cron(nowMs: number): void {
    const { watcher } = this;
    if (watcher === undefined || nowMs - this.checkedMs < secretCheckMs) return;
    this.checkedMs = nowMs;
    this.bus.closeOverdue();
    const change = watcher.check();
    if (change === undefined) return;
    if ("problem" in change) this.node.log.warning(toByteText(change.problem));
    else this.apply();
  }

  /** Returns a text that changes when the secret file or the certificate becomes a risk, or stops being one. */
  state(): string {
    return this.watcher?.isStale ? "stale" : this.tls.info();
  }

  /** Returns the lines for CLUSTER INFO; none without a secret. */
  info(): string {
    const { watcher } = this;
    if (watcher === undefined) return "";
    const { sealed, encrypted, open, refused } = this.bus.linkCounts();
    const lines = Object.entries({
      secrets: watcher.secrets.length,
      secret_fingerprints: fingerprints(watcher.secrets),
      secret_file_status: watcher.isStale ? "err" : "ok",
      links_sealed: sealed,
      links_open: open,
      links_refused: refused,
      links_encrypted: encrypted,
    }).map(([name, value]) => `cluster_bus_${name}:${value}\r\n`);
    return lines.join("") + this.tls.info();
  }

  private configure(): string | undefined {
    const file = this.node.configuration.get("cluster-bus-secret-file");
    if (file === "" && this.file === "") return undefined;
    if (file === "") this.watcher = undefined;
    else if (file !== this.file) {
      // Made absolute now, because `dir` may change later.
      const path = fromByteText(absolutePath(file));
      const read = readSecrets(path);
      if ("problem" in read) return toByteText(read.problem);
      this.watcher = new SecretWatcher(path, read.secrets);
    }
    this.file = file;
    this.apply();
    return undefined;
  }

  private apply(): void {
    const { configuration, access, log } = this.node;
    const secrets = this.watcher?.secrets ?? [];
    const site = configuration.get("cluster-bus-site");
    const acceptsOpen = configuration.get("cluster-bus-accept-open");
    const hasUsers = secrets.length > 0 && configuration.get("cluster-secret-users");
    access.setSecretUsers(hasUsers ? secretUsers(secrets, site) : undefined);
    const { ofSecret } = this.tls;
    // A handshake that has begun still needs a certificate.
    if (secrets.length > 0) ofSecret.secrets = secrets;
    const tls = ofSecret.isOn ? ofSecret.tls : undefined;
    this.bus.setRules({
      secrets,
      site,
      acceptsOpen,
      tls,
      needsTls: configuration.get("cluster-secret-tls") === "yes",
    });
    if (tls !== undefined && secrets.some(({ isGenerated }) => !isGenerated()))
      log.warning(guessableText);
    const prints = `Fingerprints of its secrets: ${fingerprints(secrets)}.`;
    if (secrets.length === 0) log.warning("The cluster bus has no secret any more.");
    else if (!acceptsOpen)
      log.notice(`The cluster bus is closed to nodes without the secret. ${prints}`);
    else log.warning(`The cluster bus still accepts nodes without a secret. ${prints}`);
  }
}
