/** The lines in the overview that show the status of a site's memory and backups, and of the uplink. */

import type { JSX } from "preact";
import { percentText } from "../../../base/text/format.ts";
import { memoryPartHigh } from "../../../deployment/findings/conditions.ts";
import { type BackupStatus, backupText } from "../../../health/site.ts";
import { isSending, type UplinkStatus, uplinkDetails } from "../../../health/uplink.ts";
import type { Fullness } from "../../../resp/site-memory.ts";
import { Badge, type Tone } from "../parts/parts.tsx";

type BadgeStyle = readonly [Tone, string];

const backupBadges: Readonly<Record<BackupStatus["state"], BadgeStyle>> = {
  ok: ["good", "Recent"],
  failing: ["warning", "Failing"],
  overdue: ["warning", "Overdue"],
};

const uplinkBadges: Readonly<Record<UplinkStatus["state"], BadgeStyle>> = {
  current: ["good", "Current"],
  behind: ["neutral", "Behind"],
  offline: ["warning", "Offline"],
  failing: ["warning", "Failing"],
  stopped: ["warning", "Stopped"],
};

export function Memory({ fullness }: { fullness: Fullness }): JSX.Element {
  const { part, evicts, text } = fullness;
  // A cache is meant to be full.
  const tone = evicts ? "neutral" : part >= memoryPartHigh ? "warning" : "good";
  return <Line title="Memory" badge={[tone, `${percentText(part)} full`]} text={text} />;
}

export function Backups({ status }: { status: BackupStatus }): JSX.Element {
  return <Line title="Backups" badge={backupBadges[status.state]} text={backupText(status)} />;
}

export function Uplink({ status }: { status: UplinkStatus }): JSX.Element {
  // The badge has the state.
  const text = uplinkDetails(status);
  const [tone, label] = uplinkBadges[status.state];
  const warns = isSending(status) && status.warnings > 0;
  return <Line title="Uplink" badge={[warns ? "warning" : tone, label]} text={text} />;
}

function Line({
  title,
  badge,
  text,
}: {
  title: string;
  badge: BadgeStyle;
  text: string;
}): JSX.Element {
  const [tone, word] = badge;
  return (
    <section class="overview-keeper" aria-label={title}>
      <h2>{title}</h2>
      <Badge tone={tone}>{word}</Badge>
      <p>{text}</p>
    </section>
  );
}
