/**
 * Implements the backup `Store` on a prefix in an S3 bucket. Bun's own S3 client is not used, because it has no
 * timeouts and always signs requests with this machine's time, which may be wrong.
 */

import { AwsV4Signer } from "aws4fetch";
import * as z from "zod/mini";
import { attempt, messageOf } from "../base/attempt.ts";
import { codeOf } from "../io/system-error.ts";
import type { S3Access } from "./s3-access.ts";
import { type Patience, Silence } from "./silence.ts";
import { BackupFault, listedMax, type Store } from "./store.ts";

const triesMax = 3;
/** For a listing of 1000 names, each of at most 1024 bytes, or an error. */
const textBytesMax = 2 * 1024 * 1024;
const skewMsMax = 60_000;
/**
 * What may pass by itself, beside the statuses from 500 on: "Error responses" of S3, and "Retry behavior" of its SDKs.
 */
const passingStatuses = [307, 408, 425, 429];
const passingCodes = new RegExp(
  "Timeout|Digest|SHA256|Incomplete|Throttl|SlowDown|TooManyRequests|RequestLimitExceeded|" +
    "BandwidthLimit|PriorRequestNotComplete|OperationAborted|ConditionalRequestConflict|InternalError|" +
    "ServiceUnavailable",
);

const entry = z.object({ Key: z.string(), Size: z.string() });
const listing = z.object({
  ListBucketResult: z.object({
    Contents: z.optional(z.union([entry, z.array(entry)])),
    EncodingType: z.optional(z.string()),
    IsTruncated: z.optional(z.string()),
    NextContinuationToken: z.optional(z.string()),
  }),
});
const text = z.optional(z.string());
const refusal = z.object({ Error: z.object({ Code: text, Message: text, Region: text }) });

/** By the code and the message of a server's refusal. */
const meanings: readonly { pattern: RegExp; text: string; kind?: "full" }[] = [
  { pattern: /InvalidAccessKeyId/, text: "the server does not know this AWS_ACCESS_KEY_ID" },
  { pattern: /SignatureDoesNotMatch/, text: "AWS_SECRET_ACCESS_KEY is wrong" },
  {
    pattern: /StorageFull|Quota|status 507|no space left/,
    text: "the target is full",
    kind: "full",
  },
  // MinIO says this when its disk fills up during a request.
  {
    pattern: /IncompleteBody/,
    text: "the target is full, or a proxy cuts requests short",
    kind: "full",
  },
];

interface Call {
  readonly method: "GET" | "PUT" | "DELETE";
  /** "" is the listing. */
  readonly name: string;
  readonly query?: string;
  readonly body?: Uint8Array;
  /** The size of the object. */
  readonly bytes?: number;
}

interface Failure {
  readonly reason: string;
  readonly mayPass: boolean;
  readonly kind?: BackupFault["kind"];
}

export class S3Store implements Store {
  private readonly bucket: string;
  private readonly prefix: string;
  private region: string;
  /** The server's clock minus ours. */
  private skewMs = 0;

  constructor(
    readonly address: string,
    private readonly access: S3Access,
    private readonly patience: Patience,
  ) {
    const [, bucket = "", ...folders] = address.split("/").filter(Boolean);
    this.bucket = bucket;
    this.prefix = folders.map((folder) => `${folder}/`).join("");
    this.region = access.region;
  }

  async list(source?: string): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    const first = `?encoding-type=url&list-type=2&prefix=${encoded(this.prefix + (source ? `${source}/` : ""))}`;
    for (
      let query = first, pages = 0;
      sizes.size <= listedMax && pages < listedMax / 100;
      pages++
    ) {
      const page = decode(
        listing,
        await this.request({ method: "GET", name: "", query }),
      )?.ListBucketResult;
      if (page === undefined || (page.IsTruncated === "true" && !page.NextContinuationToken))
        throw new BackupFault(
          `${this.base} does not list ${this.address} as S3 does; check AWS_ENDPOINT_URL`,
        );
      for (const { Key, Size } of [page.Contents ?? []].flat()) {
        // XML cannot carry every name. One that is not Unicode is not ours.
        const name =
          page.EncodingType === "url"
            ? attempt(() => decodeURIComponent(Key.replaceAll("+", " ")))
            : Key;
        if (name !== undefined) sizes.set(name.slice(this.prefix.length), Number(Size));
      }
      if (page.IsTruncated !== "true") return sizes;
      query = `${first}&continuation-token=${encoded(page.NextContinuationToken!)}`;
    }
    throw new BackupFault(`${this.address} has more than ${listedMax} objects`);
  }

  read(name: string, bytes: number): Promise<Uint8Array> {
    return this.request({ method: "GET", name, bytes });
  }

  async write(name: string, body: Uint8Array): Promise<void> {
    await this.request({ method: "PUT", name, body, bytes: body.length });
  }

  async remove(name: string): Promise<void> {
    await this.request({ method: "DELETE", name });
  }

  /** Amazon's certificate does not cover a bucket with dots as a part of the host. */
  private get base(): string {
    const { bucket, region, access } = this;
    const { endpoint, hasBucketInHost } = access;
    if (endpoint !== undefined)
      return hasBucketInHost ? endpoint.replace("://", `://${bucket}.`) : `${endpoint}/${bucket}`;
    const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
    return /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
  }

  private async request(call: Call): Promise<Uint8Array> {
    for (let tries = 1; ; tries++) {
      const result = await this.attempt(call);
      if (result instanceof Uint8Array) return result;
      if (!result.mayPass || tries === triesMax) {
        const verb = { GET: call.name ? "read" : "list", PUT: "write", DELETE: "delete" }[
          call.method
        ];
        const place = `s3://${this.bucket}/${this.prefix}${call.name}`;
        throw new BackupFault(
          `Cannot ${verb} ${place}: ${this.withoutKeys(result.reason)}`,
          result.kind ?? (result.mayPass ? "silent" : undefined),
        );
      }
      await Bun.sleep((this.patience.timeoutMs / 20) * tries ** 2);
    }
  }

  private async attempt(call: Call): Promise<Uint8Array | Failure> {
    using silence = new Silence(this.patience, call.bytes ?? 0);
    if (call.body !== undefined) silence.watchSockets();
    return await this.send(call, silence).catch((error) => lossOf(error, this.base, silence));
  }

  private async send(call: Call, silence: Silence): Promise<Uint8Array | Failure> {
    const { method, name, query, body, bytes = 0 } = call;
    const { accessKeyId, secretAccessKey, sessionToken, authorities } = this.access;
    const url = `${this.base}/${query ?? encoded(this.prefix + name).replaceAll("%2F", "/")}`;
    const { headers } = await new AwsV4Signer({
      method,
      url,
      accessKeyId,
      secretAccessKey,
      service: "s3",
      region: this.region,
      ...(sessionToken && { sessionToken }),
      datetime: new Date(Date.now() + this.skewMs).toISOString().replace(/[:-]|\.\d+/g, ""),
      // The server checks what it gets. Buckets with locked objects demand MD5 for that.
      headers: {
        "x-amz-content-sha256": Bun.SHA256.hash(body ?? "", "hex"),
        ...(body && { "content-md5": Bun.MD5.hash(body, "base64") }),
      },
    }).sign();
    const response = await fetch(url, {
      method,
      headers,
      body: body ?? null,
      timeout: false,
      ...(authorities && { tls: { ca: authorities } }),
      redirect: "manual",
      signal: silence.signal,
    });
    const content = await contentOf(response, Math.max(bytes, textBytesMax), silence);
    const isGone = method === "DELETE" && response.status === 404;
    return response.ok || isGone ? content : this.learnFrom(response, content);
  }

  /** A refusal may tell the right time and region. */
  private learnFrom({ status, headers }: Response, content: Uint8Array): Failure {
    const { Code = `status ${status}`, Message, Region } = decode(refusal, content)?.Error ?? {};
    const region = headers.get("x-amz-bucket-region") ?? Region ?? "";
    const skewMs = Date.parse(headers.get("date") ?? "") - Date.now();
    const isElsewhere = /^[\w-]+$/.test(region) && region !== this.region;
    const isSkewed = Math.abs(skewMs - this.skewMs) > skewMsMax;
    if (isElsewhere) this.region = region;
    if (isSkewed) this.skewMs = skewMs;
    const meaning = meanings.find(({ pattern }) => pattern.test(`${Code} ${Message}`));
    const isBusy = status >= 500 || passingStatuses.includes(status) || passingCodes.test(Code);
    return {
      reason: `${meaning?.text ?? Message?.replace(/\.$/, "") ?? "the server refuses"} (${Code})`,
      kind: meaning?.kind ?? (isBusy ? undefined : "refused"),
      mayPass: isElsewhere || isSkewed || isBusy,
    };
  }

  /** A server may quote what it has got. */
  private withoutKeys(reason: string): string {
    const { accessKeyId, secretAccessKey, sessionToken } = this.access;
    return [sessionToken, secretAccessKey, accessKeyId]
      .reduce<string>((rest, key) => (key ? rest.replaceAll(key, "***") : rest), reason)
      .replace(/\p{C}+/gu, " ")
      .slice(0, 300);
  }
}

/** As the signature has it. */
function encoded(word: string): string {
  const escaped = (sign: string): string => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(word).replace(/[!'()*]/g, escaped);
}

function decode<Type>(schema: z.ZodMiniType<Type>, content: Uint8Array): Type | undefined {
  return attempt(() => z.parse(schema, Bun.XML.parse(new TextDecoder().decode(content))));
}

async function contentOf(
  { body }: Response,
  bytesMax: number,
  silence: Silence,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body ?? []) {
    length += chunk.length;
    if (length > bytesMax) throw new Error("its reply is too long");
    chunks.push(chunk);
    silence.onFlow();
  }
  return Buffer.concat(chunks);
}

function lossOf(error: unknown, base: string, { signal }: Silence): Failure {
  const host = base.split("/")[2];
  if (signal.aborted) return { reason: `${host} gave ${messageOf(signal.reason)}`, mayPass: true };
  const code = codeOf(error);
  const cause = messageOf(error).replace(/\.(?: .*)?$/s, "");
  if (!/CERT|SIGNATURE/.test(code))
    return { reason: `the connection to ${host} has failed: ${cause}`, mayPass: true };
  const advice = /NOT_YET_VALID|EXPIRED/.test(code)
    ? `This machine's clock shows ${new Date().toISOString().slice(0, 10)}`
    : "To trust it, set AWS_CA_BUNDLE to a file with its CA certificate";
  return { reason: `${host} is not trusted: ${cause}. ${advice}`, mayPass: false };
}
