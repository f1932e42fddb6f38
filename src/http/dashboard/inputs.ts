/** Reads, decodes and validates the request bodies of the dashboard's API calls. */
import { decode } from "@msgpack/msgpack";
import * as z from "zod/mini";
import { checkMessagePack } from "../../base/bytes/message-pack.ts";
import {
  dashboardApprovalsMax,
  dashboardBatchesMax,
  dashboardElementsMax,
  httpBodyBytesMax,
} from "../../base/limits.ts";
import type { HttpRequest } from "../../base/net/http-messages.ts";
import type { Action, Batch, Words } from "../../dashboard/protocol.ts";
import { CallRefusal } from "./visitor.ts";

export type Schema<Value> = z.ZodMiniType<Value>;

const isByteText = (value: unknown): boolean =>
  typeof value === "string" && !/[\u0100-\uffff]/.test(value);
const byteText = z.custom<string>(isByteText);
const name = z.string().check(z.maxLength(300));
/** One check for all words: a batch may have thousands. */
const words = z.custom<Words>((it) => Array.isArray(it) && it.length > 0 && it.every(isByteText));

/** Checks the elements up to the first fault. `z.array` would describe each of a hundred thousand. */
function listOf<Value>(element: Schema<Value>, lengthMax = dashboardElementsMax): Schema<Value[]> {
  const untilFault = (list: unknown[]): unknown[] => {
    const at = list.findIndex((it) => !z.safeParse(element, it).success);
    return at < 0 ? list : list.slice(0, at + 1);
  };
  const list = z.custom<unknown[]>((it) => Array.isArray(it) && it.length <= lengthMax);
  return z.pipe(z.pipe(list, z.transform(untilFault)), z.array(element));
}

export const nothing = z.null();
export const credentials = z.object({ user: byteText, password: byteText });
export const sitesRequest = z.object({ mustSearch: z.boolean() });
export const jobId = z.number();
export const addresses = listOf(name, dashboardApprovalsMax);
export const commands = listOf(words);

/** MessagePack has no `undefined`, so the page sends null for it. */
export const batches: Schema<Batch[]> = listOf(
  z.pipe(
    z.object({
      target: name,
      database: z.nullish(z.int().check(z.minimum(0))),
      line: z.nullish(name),
      commands,
    }),
    z.transform(({ database, line, ...rest }) => ({
      ...rest,
      database: database ?? 0,
      ...(typeof line === "string" && { line }),
    })),
  ),
  dashboardBatchesMax,
);

export const action: Schema<Action> = z.discriminatedUnion("kind", [
  z.object({
    kind: z.literal("failover"),
    replica: name,
    mode: z.enum(["safe", "force", "takeover"]),
  }),
  z.object({ kind: z.literal("sentinel-failover"), group: name }),
  z.object({ kind: z.literal("add-node"), address: name, primary: z.nullable(name) }),
  z.object({ kind: z.literal("remove-node"), node: name }),
  z.object({ kind: z.literal("rebalance") }),
  z.object({
    kind: z.literal("save"),
    nodes: listOf(name, dashboardBatchesMax),
  }),
]);

/** The port reads a long body only when it is asked for, so a stranger cannot make the node hold one. */
export async function bodyOf(request: HttpRequest, mayBeLong: boolean): Promise<Uint8Array> {
  const length =
    request.arrivedBody?.length ?? Number(request.headers.get("content-length") ?? NaN);
  if (!mayBeLong && !(length <= httpBodyBytesMax))
    throw new CallRefusal(
      413,
      `This call needs a Content-Length of at most ${httpBodyBytesMax} bytes.`,
    );
  return (
    request.arrivedBody ??
    request.bytes().catch(() => {
      throw new CallRefusal(400, "The body has not arrived completely.");
    })
  );
}

export function inputIn<Value>(body: Uint8Array, schema: Schema<Value>): Value {
  const parsed = z.safeParse(schema, decoded(body));
  if (parsed.success) return parsed.data;
  const place = parsed.error.issues[0]?.path.join(".");
  throw new CallRefusal(400, `The input of the call is invalid${place ? ` at ${place}` : ""}.`);
}

function decoded(body: Uint8Array): unknown {
  let fault: string | undefined;
  try {
    const limits = { depthMax: 4, elementsMax: dashboardElementsMax, allowsMaps: true };
    fault = checkMessagePack(body, limits);
    if (fault === undefined) return decode(body);
  } catch {
    // The decoder's message can quote a password.
  }
  if (fault !== "tooMany")
    throw new CallRefusal(400, "The request body is not valid MessagePack for a dashboard call.");
  throw new CallRefusal(
    413,
    `A call can contain at most ${dashboardElementsMax} command arguments.`,
  );
}
