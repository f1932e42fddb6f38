/** Fake nodes whose replies come from a function, for testing the parts of the dashboard that query many nodes. */

import { Inquiry } from "../../../src/dashboard/page/data/inquiry.ts";
import type { FleetNode } from "../../../src/deployment/fleet.ts";

/** `build` is such as `Redis 7.0.15`. The label is the port. */
export function pretendedNode(port: number, build = "Atoll 1.0.0", more = {}): FleetNode {
  const [product, version] = build.split(" ");
  return {
    address: `h:${port}`,
    label: `${port}`,
    role: "primary",
    standing: "up",
    slots: [],
    migrating: [],
    problem: null,
    facts: { product, version },
    ...more,
  };
}

function replyOf(value) {
  if (value instanceof Error) return { type: "error", text: value.message, items: [] };
  if (Array.isArray(value)) return { type: "array", text: "", items: value.map(replyOf) };
  return { type: typeof value === "number" ? "integer" : "string", text: `${value}`, items: [] };
}

/** `answer` returns a string, a number, a list or an error; or `{ code, text }` for a failure of the batch. */
export function pretendedInquiry(
  answer: (port: number, words: readonly string[]) => unknown,
  forbidden: string[] = [],
) {
  /** Such as `7000 HOTKEYS GET`. */
  const sent: string[] = [];
  const send = async (batches) =>
    batches.map(({ target, commands }) => {
      const port = Number(target.slice(2));
      for (const words of commands) sent.push(`${port} ${words.join(" ")}`);
      const values = commands.map((words) => answer(port, words));
      return values.find((value) => value.code) ?? values.map(replyOf);
    });
  return { inquiry: new Inquiry(send, forbidden), sent };
}
