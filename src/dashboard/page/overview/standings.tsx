/** The lines in the overview that show the status of a site's memory and backups, and of the uplink. */

import type { JSX } from "preact";
import { percentText } from "../../../base/text/format.ts";
import { memoryPartHigh } from "../../../deployment/findings/conditions.ts";
import { type BackupStanding, backupText } from "../../../health/site.ts";
import { isSending, type UplinkStanding, uplinkDetails } from "../../../health/uplink.ts";
import type { Fullness } from "../../../resp/site-memory.ts";
import { Badge, type Tone } from "../parts/parts.tsx";

type Look = readonly [Tone, string];

const backupLooks: Readonly<Record<BackupStanding["state"], Look>> = {
  ok: ["good", "Recent"],
  failing: ["warning", "Failing"],
  overdue: ["warning", "Overdue"],
};

const uplinkLooks: Readonly<Record<UplinkStanding["state"], Look>> = {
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
  return <Line title="Memory" look={[tone, `${percentText(part)} full`]} text={text} />;
}

export function Backups({ standing }: { standing: BackupStanding }): JSX.Element {
  return <Line title="Backups" look={backupLooks[standing.state]} text={backupText(standing)} />;
}

export function Uplink({ standing }: { standing: UplinkStanding }): JSX.Element {
  // The badge has the state.
  const text = uplinkDetails(standing);
  const [tone, label] = uplinkLooks[standing.state];
  const warns = isSending(standing) && standing.warnings > 0;
  return <Line title="Uplink" look={[warns ? "warning" : tone, label]} text={text} />;
}

function Line({ title, look, text }: { title: string; look: Look; text: string }): JSX.Element {
  const [tone, word] = look;
  return (
    <section class="overview-keeper" aria-label={title}>
      <h2>{title}</h2>
      <Badge tone={tone}>{word}</Badge>
      <p>{text}</p>
    </section>
  );
}
