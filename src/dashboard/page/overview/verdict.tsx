/** The overview's health card: a one-sentence verdict, followed by the keeper's activity and any further findings. */

import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { adviceOf, type Finding } from "../../../deployment/findings/finding.ts";
import { headlineOf, reassuranceOf } from "../../../deployment/judge.ts";
import { keepingOf } from "../../../deployment/keeper.ts";
import { causeWithAdvice } from "../../../health/cause.ts";
import { adviceLines } from "../../../health/site.ts";
import { uplinkAmong } from "../../../health/uplink.ts";
import { useSurroundings } from "../data/hooks.ts";
import { hrefOf } from "../data/route.ts";
import { Badge } from "../parts/parts.tsx";
import { Keeper } from "./keeper.tsx";
import { useSiteTrouble } from "./site-trouble.ts";
import { Backups, Memory, Uplink } from "./statuses.tsx";

const badges = {
  bad: ["bad", "Urgent"],
  warning: ["warning", "Warning"],
  remark: ["neutral", "Note"],
} as const;

const sitesUnchecked =
  "The nodes are well, but any sites that send data here have not been checked.";

export function Verdict({ findings }: { findings: readonly Finding[] }): JSX.Element {
  const { fleet } = useSurroundings();
  const { text: headline, finding: worst } = headlineOf(fleet, findings);
  const { siteTrouble, isUnchecked } = useSiteTrouble();
  const sentence = worst ? headline : (siteTrouble ?? (isUnchecked ? sitesUnchecked : headline));
  const sitesLink = siteTrouble && <a href={hrefOf("sites")}>Show the sites</a>;
  const keeping = keepingOf(fleet);
  const uplink = uplinkAmong(fleet.nodes.map(({ facts }) => facts?.uplink));
  const tone = worst?.severity ?? (siteTrouble || isUnchecked ? "warning" : "good");
  // A screen reader hears of another finding, but not of each new number in the same one.
  const spoken = useMemo(() => sentence, [worst?.code ?? sentence, worst?.nodes.toSorted().join()]);
  const others = findings.filter((finding) => finding !== worst);
  const remarks = [
    ...adviceLines(worst?.causes ?? []).map((text) => ["To do", text]),
    ...(keeping?.health?.notes ?? []).map((note) => ["Note", causeWithAdvice(note)]),
  ];
  return (
    <section class={`card overview-verdict ${tone}`} aria-label="Health">
      <div class="overview-lead">
        <svg viewBox="0 0 36 36" aria-hidden="true">
          <circle cx="18" cy="18" r="18" />
          <path d={tone !== "good" ? "M18 10.5v9M18 25v.1" : "m11 18.5 5 5 9-10.5"} />
        </svg>
        <h2>{sentence}</h2>
        {worst?.reason ? (
          <p>Reason: {worst.reason}</p>
        ) : (
          <p class="muted">
            {(!worst && sitesLink) || (
              <Advice text={worst ? adviceOf(worst) : reassuranceOf(fleet)} />
            )}
          </p>
        )}
      </div>
      {keeping && <Keeper keeping={keeping} />}
      {keeping?.fullness && <Memory fullness={keeping.fullness} />}
      {keeping?.backup && <Backups status={keeping.backup} />}
      {uplink && <Uplink status={uplink} />}
      {(others.length + remarks.length > 0 || (worst && siteTrouble)) && (
        <ul class="overview-findings">
          {remarks.map(([word, text]) => (
            <li key={text}>
              <Badge tone="neutral">{word}</Badge>
              <p>{text}.</p>
            </li>
          ))}
          {worst && siteTrouble && (
            <li>
              <Badge tone="warning">Warning</Badge>
              <p>
                {siteTrouble} {sitesLink}
              </p>
            </li>
          )}
          {others.map((finding, index) => (
            <li key={`${finding.code} ${index}`}>
              <Badge tone={badges[finding.severity][0]}>{badges[finding.severity][1]}</Badge>
              <p>
                {finding.text}{" "}
                <span class="muted">
                  <Advice text={adviceOf(finding)} />
                </span>
              </p>
            </li>
          ))}
        </ul>
      )}
      <p class="unseen" role="status">
        {spoken}
      </p>
    </section>
  );
}

function Advice({ text }: { text: string }): JSX.Element {
  return <>{text.split("`").map((part, at) => (at % 2 ? <code key={at}>{part}</code> : part))}</>;
}
