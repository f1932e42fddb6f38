/** The hooks that give components the session, the state of all nodes (`Fleet`), and other data that is polled. */

import { createContext } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "../../../base/attempt.ts";
import type { Fleet } from "../../../deployment/fleet.ts";
import type { SessionInfo } from "../../protocol.ts";
import { NoAnswer } from "./api.ts";

const retryMs = 2000;

export interface Loaded<Value> {
  /** Undefined until the first load has succeeded. It stays when a later one fails. */
  readonly value: Value | undefined;
  readonly error: string | undefined;
  reload(): void;
}

/**
 * Loads a value, and anew when `key` changes. With `everyMs` it repeats that long after each load, while the page is
 * visible. A load that gets no answer is repeated in any case.
 */
export function useLoaded<Value>(
  key: string,
  load: () => Promise<Value>,
  everyMs?: number,
): Loaded<Value> {
  const [state, setState] = useState<{ key: string; value?: Value; error?: string }>({ key });
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  useLayoutEffect(() => {
    const ended = new AbortController();
    const { signal } = ended;
    let timer: number | undefined;
    const repeat = (): void => {
      if (!document.hidden) void once();
      else document.addEventListener("visibilitychange", repeat, { once: true, signal });
    };
    const once = async (): Promise<void> => {
      let nextMs = everyMs;
      try {
        const value = await latest.current();
        if (!signal.aborted) setState({ key, value });
      } catch (reason) {
        const error = messageOf(reason);
        if (reason instanceof NoAnswer) nextMs = retryMs;
        if (!signal.aborted) setState((old) => ({ ...(old.key === key && old), key, error }));
      }
      if (!signal.aborted && nextMs !== undefined) timer = window.setTimeout(repeat, nextMs);
    };
    void once();
    return () => {
      ended.abort();
      clearTimeout(timer);
    };
  }, [key, round, everyMs]);
  const current = state.key === key ? state : undefined;
  return { value: current?.value, error: current?.error, reload: () => setRound((it) => it + 1) };
}

/** Returns the last value that was not undefined, so that what is shown stays while its successor loads. */
export function useKept<Value>(value: Value | undefined): Value | undefined {
  const kept = useRef(value);
  kept.current = value ?? kept.current;
  return kept.current;
}

export interface Surroundings {
  readonly session: SessionInfo;
  /** At most a few seconds old, unless the shell says that the node does not answer. */
  readonly fleet: Fleet;
  reloadFleet(): void;
}

export const SurroundingsContext = createContext<Surroundings | undefined>(undefined);

/** For everything inside of the shell, which shows a view only when it has both. */
export function useSurroundings(): Surroundings {
  return useContext(SurroundingsContext)!;
}
