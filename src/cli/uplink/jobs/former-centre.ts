/**
 * Implements `atoll uplink remove --outbox-of`, which stops the site from keeping entries for a former centre. It
 * leaves the checkpoints and the centre alone, because a running uplink may reach the same centre under a new address.
 */
import { counted } from "../../../base/text/format.ts";
import { shownKey } from "../../../health/uplink-text.ts";
import { StreamSource } from "../../../uplink/stream.ts";
import { hasCause, type JobSession, type Plan } from "./session.ts";

export async function planFormerCentre(session: JobSession, centre: string): Promise<Plan> {
  const names = await session.scan("site", "*", "stream");
  const sources = await session.each(names, String, async (key) => {
    const source = new StreamSource(key, session.options.prefix, centre);
    const found = await session.read(source).catch((error) => {
      if (session.matches(key) || !hasCause(error, "key-denied")) throw error;
      return undefined;
    });
    return found?.keyState.outboxes?.some((each) => each.centre === centre) ? source : undefined;
  });
  if (sources.length === 0) return { lines: [], summary: `No stream has an outbox for ${centre}.` };
  const warning =
    centre === session.options.centreName
      ? `${centre} is this uplink's current centre, not a former one. `
      : "";
  return {
    lines: sources.map(({ key }) => `${shownKey(key)}: the outbox's group`),
    summary:
      `${warning}This removes the outbox for ${centre} from ${counted(sources.length, "stream")}. ` +
      "Entries can then be deleted although that centre does not have them.",
    perform: async () => {
      const removed = await session.each(
        sources,
        ({ key }) => key,
        (source) => session.call("site", source.key, source.removeOutbox()),
      );
      return `Removed the outbox from ${counted(removed.length, "stream")}.`;
    },
  };
}
