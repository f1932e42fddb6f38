/**
 * The ACL users defined in a site's shared configuration. They override the node's own users of the same name, and are
 * never written to the node's files.
 */
import type { Users } from "../../acl/files.ts";
import type { User } from "../../acl/user.ts";

export class SharedUsers {
  /** Undefined for a user that the text deletes. */
  private readonly shared = new Map<string, User | undefined>();
  private readonly hidden = new Map<string, User | undefined>();

  has(name: string): boolean {
    return this.shared.has(name);
  }

  set(name: string, user: User | undefined, present: User | undefined): void {
    if (!this.has(name)) this.hidden.set(name, present);
    this.shared.set(name, user);
  }

  /** Returns the node's own user of that name. */
  remove(name: string): User | undefined {
    const own = this.hidden.get(name);
    this.shared.delete(name);
    this.hidden.delete(name);
    return own;
  }

  /** Puts the shared users into those that were read from a file. */
  addTo(users: Users): Users {
    for (const name of this.shared.keys()) this.hidden.set(name, users.get(name));
    return overlaid(users, this.shared);
  }

  /** Does the opposite, for writing a file. */
  takeFrom(users: Users): Users {
    return overlaid(users, this.hidden);
  }
}

function overlaid(users: Users, layer: ReadonlyMap<string, User | undefined>): Users {
  for (const [name, user] of layer) {
    if (user === undefined) users.delete(name);
    else users.set(name, user);
  }
  return users;
}
