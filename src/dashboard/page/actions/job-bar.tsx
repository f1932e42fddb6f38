/** The bar above every view that shows the progress of the running action, or the result of the last one. */
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import type { Job } from "../../protocol.ts";
import { useSurroundings } from "../data/hooks.ts";
import { shown } from "../data/text.ts";
import { Badge, Meter } from "../parts/parts.tsx";
import { OfferContext } from "./context.ts";
import { progressText } from "./texts.ts";

const badges = {
  running: ["accent", "Running"],
  done: ["good", "Done"],
  stopped: ["neutral", "Stopped"],
  failed: ["bad", "Failed"],
} as const;

interface JobBarProps {
  readonly job: Job;
  readonly onStop: () => Promise<unknown>;
  readonly onDismiss: () => void;
}

export function JobBar({ job, onStop, onDismiss }: JobBarProps): JSX.Element {
  const { session } = useSurroundings();
  const { kinds, ask } = useContext(OfferContext);
  const [stoppedId, setStoppedId] = useState<number>();
  const { id, state, action, progress, lines } = job;
  const isRunning = state === "running";
  const isStopped = id === stoppedId;
  const [tone, word] = badges[state];
  const hasAddedPrimary = state === "done" && action.kind === "add-node" && action.primary === null;
  const stop = (): void => {
    setStoppedId(id);
    onStop().catch(() => setStoppedId(undefined));
  };
  return (
    <section class={`card job ${tone}`} aria-label="Action">
      <div class="job-line">
        <Badge tone={tone}>{word}</Badge>
        <p role="status">
          {job.summary}
          {job.user !== session.user && <span class="muted"> By {shown(job.user, 40)}.</span>}
        </p>
        <div class="tools">
          {hasAddedPrimary && kinds.includes("rebalance") && (
            <button type="button" class="main" onClick={() => ask({ kind: "rebalance" })}>
              Rebalance now
            </button>
          )}
          {isRunning && progress !== null && (
            <button type="button" class="quiet" aria-busy={isStopped} onClick={stop}>
              {isStopped ? "Stopping…" : "Stop"}
            </button>
          )}
          {!isRunning && (
            <button type="button" class="quiet" onClick={onDismiss}>
              Dismiss
            </button>
          )}
        </div>
      </div>
      {isRunning && progress !== null && (
        <div class="job-progress">
          <Meter part={progress.done / progress.total} />
          <span class="muted">{progressText(progress, job.tookMs)}</span>
        </div>
      )}
      {lines.length > 0 && (
        <details key={id}>
          <summary>Details</summary>
          {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls only what has the focus */}
          <pre tabIndex={0}>{lines.join("\n")}</pre>
        </details>
      )}
    </section>
  );
}
