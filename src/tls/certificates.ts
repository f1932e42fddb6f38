/** Creates X.509 certificates (RFC 5280) with keys on the curve P-256. The runtime can only read them. */
import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { ipBytes } from "../base/net/ip.ts";

export interface Identity {
  readonly name: string;
  /** The certificate and its private key, in PEM format. */
  readonly cert: string;
  readonly key: string;
  readonly keyId: Uint8Array;
}

export interface CertificateRequest {
  readonly name: string;
  /** Without one, the certificate signs itself. */
  readonly issuer?: Identity;
  readonly usage: "authority" | readonly ("server" | "client")[];
  /** Host names and IP addresses. */
  readonly hosts?: readonly string[];
  readonly uris?: readonly string[];
  /** Counted from now. Without it, the certificate is valid whatever a clock says. */
  readonly validDays?: number;
  /** 32 secret bytes from which the key follows. Without them it is random. */
  readonly seed?: Uint8Array;
  /** Signs without chance (RFC 6979). With it, the same seed gives the same certificate. */
  readonly signAlike?: ((body: Uint8Array, key: string) => Uint8Array) | undefined;
}

const dayMs = 86_400_000;
/** The time that means "no end" (RFC 5280, 4.1.2.5). */
const neverMs = Date.UTC(9999, 11, 31, 23, 59, 59);
/** A private key of P-256 is a positive number below this. */
const curveOrder = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** Tags of DER (X.690), and those that RFC 5280 gives to fields. */
const tags = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  objectId: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  keyId: 0x80,
  dnsName: 0x82,
  uri: 0x86,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
};

/** Object identifiers, already encoded. */
const objectIds = {
  ecdsaWithSha256: "2a8648ce3d040302",
  commonName: "550403",
  subjectKeyId: "551d0e",
  keyUsage: "551d0f",
  subjectAltName: "551d11",
  basicConstraints: "551d13",
  authorityKeyId: "551d23",
  extendedKeyUsage: "551d25",
  server: "2b06010505070301",
  client: "2b06010505070302",
};

export function createIdentity(request: CertificateRequest): Identity {
  const { seed, validDays, signAlike } = request;
  const privateKey = seed
    ? keyOfSeed(seed)
    : generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const keyId = createHash("sha256").update(publicKey).digest().subarray(0, 20);
  const subject = { name: request.name, key, keyId };
  const issuer = request.issuer ?? subject;
  const algorithm = sequence(objectId("ecdsaWithSha256"));
  const body = sequence(
    der(tags.version, der(tags.integer, [2])),
    // The first byte makes the serial number positive.
    der(tags.integer, [1], signAlike ? keyId.subarray(0, 16) : randomBytes(16)),
    algorithm,
    distinguishedName(issuer.name),
    // A machine without a battery starts in 1970.
    sequence(time(0), time(validDays === undefined ? neverMs : Date.now() + validDays * dayMs)),
    distinguishedName(subject.name),
    publicKey,
    der(
      tags.extensions,
      sequence(
        extension("subjectKeyId", der(tags.octets, keyId)),
        extension("authorityKeyId", sequence(der(tags.keyId, issuer.keyId))),
        ...usageExtensions(request),
      ),
    ),
  );
  const signature = der(
    tags.bits,
    [0],
    signAlike?.(body, issuer.key) ?? sign("sha256", body, issuer.key),
  );
  return { ...subject, cert: new X509Certificate(sequence(body, algorithm, signature)).toString() };
}

function keyOfSeed(seed: Uint8Array): KeyObject {
  const number = (BigInt(`0x${Buffer.from(seed).toString("hex")}`) % (curveOrder - 1n)) + 1n;
  const secret = Buffer.from(number.toString(16).padStart(64, "0"), "hex");
  const pair = createECDH("prime256v1");
  pair.setPrivateKey(secret);
  const point = pair.getPublicKey();
  const x = point.toString("base64url", 1, 33);
  const y = point.toString("base64url", 33);
  const key = { kty: "EC", crv: "P-256", d: secret.toString("base64url"), x, y };
  return createPrivateKey({ key, format: "jwk" });
}

function usageExtensions({ usage, hosts = [], uris = [] }: CertificateRequest): Buffer[] {
  const yes = der(tags.boolean, [0xff]);
  if (usage === "authority") {
    const keyCertSign = der(tags.bits, [2, 0x04]);
    return [
      extension("basicConstraints", sequence(yes), yes),
      extension("keyUsage", keyCertSign, yes),
    ];
  }
  const digitalSignature = der(tags.bits, [7, 0x80]);
  const names = hosts.map((host) => {
    const address = ipBytes(host);
    return address === null ? der(tags.dnsName, Buffer.from(host)) : der(tags.ipAddress, address);
  });
  names.push(...uris.map((uri) => der(tags.uri, Buffer.from(uri))));
  return [
    extension("keyUsage", digitalSignature, yes),
    extension("extendedKeyUsage", sequence(...usage.map(objectId))),
    ...(names.length === 0 ? [] : [extension("subjectAltName", sequence(...names))]),
  ];
}

type Bytes = Uint8Array | readonly number[];

function extension(id: keyof typeof objectIds, value: Bytes, critical: Bytes = []): Buffer {
  return sequence(objectId(id), critical, der(tags.octets, value));
}

function distinguishedName(name: string): Buffer {
  return sequence(
    der(tags.set, sequence(objectId("commonName"), der(tags.utf8, Buffer.from(name)))),
  );
}

/** Years before 2050 must have two digits (RFC 5280, 4.1.2.5). */
function time(milliseconds: number): Buffer {
  const text = new Date(milliseconds).toISOString().replace(/[-:T]|\.\d+/g, "");
  return text < "2050"
    ? der(tags.utcTime, Buffer.from(text.slice(2)))
    : der(tags.generalizedTime, Buffer.from(text));
}

function objectId(name: keyof typeof objectIds): Buffer {
  return der(tags.objectId, Buffer.from(objectIds[name], "hex"));
}

function sequence(...parts: Bytes[]): Buffer {
  return der(tags.sequence, ...parts);
}

/** Encodes a value of less than 64 KiB. */
function der(tag: number, ...parts: Bytes[]): Buffer {
  const content = parts.flatMap((part) => [...part]);
  const { length } = content;
  const size =
    length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.from([tag, ...size, ...content]);
}
