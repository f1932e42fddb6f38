/**
 * Helpers for the views that query many nodes: permission checks, polling, and a notice that names the nodes missing
 * from the result.
 */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Fleet, FleetNode } from "../../../deployment/fleet.ts";
import type { Words } from "../../protocol.ts";
import { call, command, runAll } from "../data/api.ts";
import { type Loaded, useKept, useLoaded, useSurroundings } from "../data/hooks.ts";
import { type Gaps, gapsText, Inquiry, isSilent, nameOf } from "../data/inquiry.ts";
import { Notice } from "./parts.tsx";

/**
 * The rules of a sentinel say nothing about those of its servers. So commands that read are tried there, and a server
 * is asked about CONFIG SET, which has a button.
 */
async function rightsAtServers(
  fleet: Fleet,
  user: string,
  commands: readonly Words[],
): Promise<boolean[]> {
  const server = fleet.nodes.find(({ role, facts }) => role !== "sentinel" && facts !== null);
  const may = async (words: Words): Promise<boolean> => {
    if (nameOf([words]) !== "CONFIG SET") return true;
    if (server === undefined) return false;
    const asked = command({ target: server.address }, ["ACL", "DRYRUN", user, ...words]);
    return (await asked.catch(() => undefined))?.text === "OK";
  };
  return Promise.all(commands.map(may));
}

/** Returns an inquiry that knows which of these commands the user may run. */
export function useInquiry(commands: readonly Words[]): Loaded<Inquiry> {
  const { session, fleet } = useSurroundings();
  const loaded = useLoaded("rights", () =>
    fleet.kind === "sentinel"
      ? rightsAtServers(fleet, session.user, commands)
      : call("may", commands),
  );
  const rights = loaded.value;
  const value = useMemo(() => {
    const forbidden = commands.filter((_, at) => !rights?.[at]).map((words) => nameOf([words]));
    return rights && new Inquiry(runAll, forbidden);
  }, [rights]);
  return { ...loaded, value };
}

/** Like `useLoaded`, but it loads anew when one of the nodes falls silent or returns, and keeps the value meanwhile. */
export function usePolled<Value>(
  nodes: readonly FleetNode[],
  load: () => Promise<Value>,
  everyMs: number,
): Loaded<Value> {
  const key = nodes.map((node) => `${node.address} ${isSilent(node)}`).join();
  const loaded = useLoaded(key, load, everyMs);
  return { ...loaded, value: useKept(loaded.value) };
}

export function LeftOut({ gaps }: { gaps: Gaps }): JSX.Element | null {
  if (gaps.length === 0) return null;
  return <Notice tone="warning">Some nodes are left out. {gapsText(gaps)}</Notice>;
}
