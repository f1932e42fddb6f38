/**
 * Finds the S3 credentials and endpoint in the places where the AWS tools look for them. Error messages never include
 * their values.
 */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { fromByteText } from "../base/bytes/bytes.ts";
import { cleanText, encodingProblem } from "../base/text/saved-text.ts";
import { systemErrorText } from "../io/system-error.ts";
import { BackupFault } from "./store.ts";

export interface S3Access {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | undefined;
  readonly region: string;
  /** Undefined: Amazon. */
  readonly endpoint: string | undefined;
  readonly hasBucketInHost: true | undefined;
  /** The certificates of trusted authorities. */
  readonly authorities: string | undefined;
}

/** By names in lower case, without `aws_`. */
type Values = ReadonlyMap<string, string>;
type Variables = Readonly<Record<string, string | undefined>>;

const fileBytesMax = 1024 * 1024;

/** `file` wins over the variables, and these win over the files in `~/.aws`. */
export function findAccess(file: string | undefined, variables: Variables): S3Access {
  const profile = variables["AWS_PROFILE"] || "default";
  const usual = (variable: string, name: string): Values => {
    const path = variables[variable] || join(variables["HOME"] || "/", ".aws", name);
    return existsSync(path) ? valuesIn(path, profile, false) : new Map();
  };
  const given = Object.entries(variables).flatMap(([name, value = ""]) =>
    name.startsWith("AWS_") ? [[shortName(name), value.trim()] as const] : [],
  );
  const places =
    file === undefined
      ? [
          new Map(given),
          usual("AWS_SHARED_CREDENTIALS_FILE", "credentials"),
          usual("AWS_CONFIG_FILE", "config"),
        ]
      : [valuesIn(file, profile, true), new Map(given)];
  const first = (...names: string[]): string | undefined =>
    places.flatMap((place) => names.map((name) => place.get(name))).find(Boolean);
  // The parts of a key belong together, so they come from one place.
  const keys = file === undefined ? places.find((place) => place.get("access_key_id")) : places[0];
  const accessKeyId = keys?.get("access_key_id");
  const secretAccessKey = keys?.get("secret_access_key");
  const sessionToken = keys?.get("session_token") || undefined;
  if (!accessKeyId || !secretAccessKey) {
    const names = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    throw new BackupFault(
      file === undefined
        ? `S3 needs ${names}, as environment variables or in a credentials file`
        : `${file} needs ${names}, before any [section] or in [${profile}]`,
    );
  }
  const region = first("region", "default_region") ?? "us-east-1";
  if (!/^[!-~]+$/.test(accessKeyId + (sessionToken ?? "")) || !/^[\w-]+$/.test(region))
    throw new BackupFault(
      "The key, token or region for S3 contains a space or another invalid character",
    );
  const endpoint = first("endpoint_url_s3", "endpoint_url", "endpoint")?.replace(/\/+$/, "");
  if (
    endpoint !== undefined &&
    !(/^https?:\/\/[^\s@?#]+$/i.test(endpoint) && URL.canParse(endpoint))
  )
    throw new BackupFault("AWS_ENDPOINT_URL must look like https://host:port, without a password");
  const odd = places
    .flatMap((place) => [...place])
    .find(([name, value]) => value && /^services$|^(?:s3_)?(?:end.?point\w*|url|host)$/.test(name));
  if (endpoint === undefined && odd !== undefined)
    throw new BackupFault(`The server for S3 must be in AWS_ENDPOINT_URL, and not in "${odd[0]}"`);
  const hasBucketInHost = first("addressing_style") === "virtual" || undefined;
  const bundle = first("ca_bundle");
  const authorities = bundle && readSmall(bundle);
  return {
    accessKeyId,
    secretAccessKey,
    sessionToken,
    region,
    endpoint,
    hasBucketInHost,
    authorities,
  };
}

function shortName(name: string): string {
  return name.toLowerCase().replace(/^aws_/, "");
}

function readSmall(path: string): string {
  try {
    const status = statSync(path);
    if (!status.isFile() || status.size > fileBytesMax)
      throw new Error("it is too large, or is not a regular file");
    const saved = readFileSync(path, "latin1");
    const problem = encodingProblem(saved);
    if (problem !== undefined) throw new Error(problem);
    return fromByteText(cleanText(saved));
  } catch (error) {
    throw new BackupFault(`Cannot read ${path}: ${systemErrorText(error)}`);
  }
}

/**
 * Reads lines for a shell as well as those of `~/.aws`. If a line with the server were skipped, Amazon would be called.
 */
function valuesIn(path: string, profile: string, isStrict: boolean): Values {
  const values = new Map<string, string>();
  let section = profile;
  for (const [index, raw] of readSmall(path).split("\n").entries()) {
    const line = raw.replace(/(?:^|\s)[#;].*/, "").trim();
    const title = /^\[\s*(?:profile\s+)?(.*?)\s*\]$/.exec(line)?.[1];
    const [, name, value = ""] = /^(?:export\s+)?(\w+)\s*[=:]\s*(.*)$/.exec(line) ?? [];
    if (isStrict && line !== "" && (title ?? name) === undefined)
      throw new BackupFault(`Line ${index + 1} of ${path} is not NAME=VALUE`);
    section = title ?? section;
    if (name !== undefined && section === profile)
      values.set(shortName(name), value.replace(/^["'“‘](.*)["'”’]$/, "$1"));
  }
  return values;
}
