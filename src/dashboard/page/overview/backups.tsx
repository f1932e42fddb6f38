/** The age of a site's last good backup, and why the last try has failed. */
import type { JSX } from "preact";
import { type BackupStanding, backupText } from "../../../resp/keeper-info.ts";
import { Badge, type Tone } from "../parts/parts.tsx";

const looks: Readonly<Record<BackupStanding["state"], readonly [Tone, string]>> = {
  ok: ["good", "Recent"],
  failing: ["warning", "Failing"],
  overdue: ["warning", "Overdue"],
};

export function Backups({ standing }: { standing: BackupStanding }): JSX.Element {
  const [tone, word] = looks[standing.state];
  return (
    <section class="overview-keeper" aria-label="Backups">
      <h2>Backups</h2>
      <Badge tone={tone}>{word}</Badge>
      <p>{backupText(standing)}</p>
    </section>
  );
}
