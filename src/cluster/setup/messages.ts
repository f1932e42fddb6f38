/**
 * The messages with which the nodes of a site share Lua scripts and `notify-keyspace-events`
 * (`src/node/cluster/site-setup.ts`). They travel as module messages on the bus, which no client can send. The payload
 * is one line of JSON, followed by a script's source if there is one.
 */
import { attempt } from "../../base/attempt.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";

/** "AtollSet" in ASCII. */
export const SETUP_MODULE_ID = 0x41746f6c6c536574n;
export const SETUP_FORMAT = 1;

/**
 * A logical timestamp that orders changes. Each failover raises the cluster's epoch, so the changes of a replaced
 * primary sort before those of its successor.
 */
export interface Version {
  readonly epoch: number;
  readonly count: number;
}

export function compareVersions(left: Version, right: Version): number {
  return left.epoch - right.epoch || left.count - right.count;
}

/** The latest `CONFIG SET notify-keyspace-events` from a plain client, which sees the cluster as one server. */
export interface EventsChange extends Version {
  /** The value that was set, or null if the sender no longer uses it. */
  readonly value: string | null;
  /** The version number of the site's shared configuration at the time of the CONFIG SET. */
  readonly configNumber: number;
  /** True if the site's shared configuration has changed the directive since, which overrides this value. */
  readonly isRevoked: boolean;
}

/**
 * The name (SHA-1) and version of a shared script. The script is valid unless the latest SCRIPT FLUSH has a higher
 * version.
 */
export interface ScriptLabel extends Version {
  readonly name: string;
  /** True if a client has loaded the script or referred to it by its SHA-1. False if it was only sent with EVAL. */
  readonly isNamed: boolean;
}

export type SetupBody =
  /**
   * Announces a SCRIPT FLUSH or a new keyspace event setting. It needs only the `flush` and `events` fields, which
   * every message has.
   */
  | { readonly kind: "change" }
  /** Both kinds list the sender's scripts. A greeting also asks the receiver to reply with its own list. */
  | { readonly kind: "greeting" | "list"; readonly labels: readonly ScriptLabel[] }
  | { readonly kind: "request" | "missing"; readonly name: string }
  | { readonly kind: "script"; readonly label: ScriptLabel; readonly text: string };

export type SetupMessage = SetupBody & { readonly flush: Version; readonly events: EventsChange };

export function encodeSetup(message: SetupMessage): Uint8Array {
  const text = message.kind === "script" ? message.text : "";
  return latin1(`${JSON.stringify({ ...message, text: undefined })}\n${text}`);
}

/** Returns undefined for a malformed message, and for a kind that this release does not know. */
export function decodeSetup(payload: Uint8Array): SetupMessage | undefined {
  const whole = latin1Text(payload);
  const end = whole.indexOf("\n");
  return attempt(() => {
    const message: SetupMessage = {
      ...JSON.parse(whole.slice(0, end)),
      text: whole.slice(end + 1),
    };
    const isValid = isVersion(message.flush) && isChange(message.events) && isBody(message);
    return isValid ? message : undefined;
  });
}

function isVersion({ epoch, count }: Version): boolean {
  return Number.isInteger(epoch) && Number.isInteger(count);
}

function isChange(change: EventsChange): boolean {
  const hasValue = change.value === null || typeof change.value === "string";
  return isVersion(change) && hasValue && Number.isInteger(change.configNumber);
}

function isLabel(label: ScriptLabel): boolean {
  return isVersion(label) && typeof label.name === "string";
}

function isBody(body: SetupBody): boolean {
  switch (body.kind) {
    case "change":
      return true;
    case "greeting":
    case "list":
      return body.labels.every(isLabel);
    case "request":
    case "missing":
      return typeof body.name === "string";
    case "script":
      return isLabel(body.label);
  }
}
