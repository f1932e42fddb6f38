/**
 * Applies the site's shared configuration (users and directives) to a node, for `SiteMember`. Only what has changed is
 * applied, so that values from CONFIG SET and authenticated connections are preserved.
 */

import { Gate } from "../../../assembly/settings.ts";
import { parseUserLine } from "../../acl/files.ts";
import { newUser, type User } from "../../acl/user.ts";
import { attempt } from "../../base/attempt.ts";
import { fromByteText } from "../../base/bytes/bytes.ts";
import { hasChangedJson } from "../../base/hashes/checksums.ts";
import { type DirectiveName, directiveOf, findDirective } from "../../config/directives.ts";
import { setFailureText } from "../../config/errors.ts";
import type { NodeShare } from "../../resp/site-instructions.ts";
import type { BareNode } from "../bare-node.ts";
import { Observers } from "../observers.ts";

export class SiteConfig {
  /**
   * The version of the shared configuration that this node has applied. It is not advanced while any part is missing,
   * so that the box sends the configuration again.
   */
  version = "0";
  /** Notified with the name of each directive that a new shared configuration changes, before `version` is updated. */
  readonly settingChanged = new Observers<string>();
  /** The rules of each user; null for a deleted one. */
  private readonly users = new Map<string, string | null>();
  private settings: NodeShare["settings"] = {};
  private fallbacks: NodeShare["fallbacks"] = {};
  /**
   * Directives that were removed from the shared configuration but could not be reset yet, with the value that each
   * should return to.
   */
  private readonly leftovers = new Map<string, string>();

  constructor(private readonly node: BareNode) {}

  /**
   * Applies the shared configuration that the box has sent as JSON. Returns false if it is invalid, or if some of its
   * users could not be applied.
   */
  follow(json: string): boolean {
    const share = attempt((): NodeShare => JSON.parse(fromByteText(json)));
    if (share === undefined || hasChangedJson(share)) return false;
    const hasUsers = attempt(() => this.followUsers(share)) === true;
    if (!hasUsers || this.node.gates.has(Gate.Loading | Gate.AsyncLoading)) return hasUsers;
    this.followSettings(share);
    if (share.version !== this.version)
      this.node.log.notice(`This node has version ${share.version} of the site's configuration.`);
    this.version = share.version;
    return true;
  }

  /** The names of the directives whose values on this node differ from what the shared configuration requires. */
  get oddSettings(): string[] {
    const wanted = [...Object.entries(this.settings), ...this.leftovers];
    return wanted.filter(([name, value]) => this.valueOf(name) !== value).map(([name]) => name);
  }

  /** The numeric part of `version`, which increases with each change of the shared configuration. */
  get number(): number {
    return Number.parseInt(this.version, 10);
  }

  /** Returns the value that a directive has without any CONFIG SET. */
  configured(name: DirectiveName): string {
    const directive = directiveOf(name);
    return this.settings[name] ?? this.fallbacks[name] ?? directive.format(directive.initial);
  }

  private valueOf(name: string): string | undefined {
    return this.node.configuration.matching([name])[0]?.[1];
  }

  private followUsers({ users, deletedUsers }: NodeShare): boolean {
    const { access } = this.node;
    const wanted = new Map<string, readonly string[] | null>(
      deletedUsers.map((name) => [name, null]),
    );
    for (const words of users) wanted.set(words[0] as string, words);
    let isWhole = true;
    for (const name of this.users.keys()) {
      if (wanted.has(name)) continue;
      this.users.delete(name);
      const own = access.shared.remove(name);
      if (!this.put(name, name === "default" ? own : undefined)) isWhole = false;
    }
    for (const [name, words] of wanted) if (!this.followUser(name, words)) isWhole = false;
    return isWhole;
  }

  private followUser(name: string, words: readonly string[] | null): boolean {
    const { access } = this.node;
    const rules = words?.join(" ") ?? null;
    if (this.users.get(name) === rules) return true;
    const parsed = words === null ? undefined : parseUserLine(words, "resetchannels");
    const present = access.storedUser(name);
    // A later release may use ACL rules that this one cannot parse. The user is then disabled here, and the box sees
    // that the users differ.
    if (parsed?.ok === false)
      this.node.log.warning(`The site's user '${name}' is disabled here: ${parsed.error.reason}`);
    const user = parsed?.ok === false ? newUser("resetchannels") : parsed?.value;
    if (!this.put(name, user)) return false;
    access.shared.set(name, user, present);
    this.users.set(name, rules);
    return true;
  }

  private put(name: string, user: User | undefined): boolean {
    const { access } = this.node;
    if (user !== undefined) return access.setUser(name, user);
    if (name !== "default") access.deleteUser(name);
    return true;
  }

  private followSettings({ settings, fallbacks }: NodeShare): void {
    const { configuration, log } = this.node;
    const before = this.settings;
    this.settings = settings;
    this.fallbacks = fallbacks;
    for (const name of Object.keys({ ...before, ...settings })) {
      const entry = findDirective(name);
      if (entry === undefined || settings[name] === before[name]) continue;
      const value = this.configured(entry.name);
      this.leftovers.delete(name);
      const outcome = this.valueOf(name) === value ? undefined : configuration.set([name, value]);
      this.settingChanged.notify(name);
      if (outcome?.ok !== false) continue;
      if (settings[name] === undefined) this.leftovers.set(name, value);
      if (!entry.directive.flags.immutable)
        log.warning(
          `The site's setting ${name} has no effect on this node: ${setFailureText(outcome.error)}`,
        );
    }
  }
}
