/**
 * The messages with which the nodes of a site share what programs have set up. They travel as module messages of the bus,
 * which no client can send and which earlier releases ignore. The payload is one line of JSON, followed by a script's text.
 */
import { attempt } from "../../base/attempt.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";

/** "AtollSet" in ASCII. */
export const SETUP_MODULE_ID = 0x41746f6c6c536574n;
export const SETUP_FORMAT = 1;

/** Orders changes without a clock. Each failover raises the cluster's epoch, so a replaced primary has the older versions. */
export interface Version {
  readonly epoch: number;
  readonly count: number;
}

export function compareVersions(left: Version, right: Version): number {
  return left.epoch - right.epoch || left.count - right.count;
}

/** The last `CONFIG SET notify-keyspace-events` of a plain client. */
export interface EventsChange extends Version {
  /** Null if the sender no longer uses this value. */
  readonly value: string | null;
  /** The number of the shared configuration at the time of the change. */
  readonly configNumber: number;
  /** The shared configuration has changed the directive since. */
  readonly isRevoked: boolean;
}

/** A script is valid unless the last SCRIPT FLUSH has a higher version. */
export interface ScriptLabel extends Version {
  readonly name: string;
  /** A program has loaded the script, or asked for it by its SHA-1. False if it was only sent with EVAL. */
  readonly isNamed: boolean;
}

export type SetupBody =
  /** Carries only the fields that all messages have. */
  | { readonly kind: "change" }
  /** Both list the sender's scripts. A greeting asks for the receiver's list. */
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
