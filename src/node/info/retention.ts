/** The two sections of INFO about hidden samples of time series: a summary, and the list of the series. */
import { HoldCause } from "../../../assembly/abi.ts";
import { hiddenListKeyBytesMax, hiddenSeriesListedMax } from "../../base/limits.ts";
import { escapeByte } from "../../base/text/characters.ts";
import { maySeeKeys } from "../access/key-names.ts";
import type { Client } from "../clients/client.ts";
import type { Node } from "../node.ts";
import { quotedKey, undoCommand } from "../stats/hidden-samples.ts";
import { textOf } from "./fields.ts";

const causeNames: Readonly<Record<HoldCause, string>> = {
  [HoldCause.Jump]: "jump",
  [HoldCause.Retention]: "retention",
  [HoldCause.Clock]: "clock",
  [HoldCause.ClockNotice]: "clock",
};

export function retention(node: Node, _nowMs: number, client?: Client): string {
  const { hiddenSamples } = node.diagnostics;
  const count = hiddenSamples.count();
  const freedEarly = node.engine.holds.freed("early");
  if (count === 0 && freedEarly === 0) return "";
  // Some parsers of INFO fail at a second colon in a line.
  const example = hiddenSamples.example((key) =>
    maySeeKeys(node.access, client, "ts.range")
      ? key.replace(/:/g, (byte) => escapeByte(byte))
      : "<key>",
  );
  return textOf([
    `hidden_series:${count}`,
    `hidden_series_freed_early:${freedEarly}`,
    `hidden_series_example:${example}`,
  ]);
}

export function hiddenSeries(node: Node, nowMs: number, client?: Client): string {
  const showsKeys = maySeeKeys(node.access, client, "ts.range");
  let bytesLeft = hiddenListKeyBytesMax;
  const lines = node.engine.holds.list(nowMs, hiddenSeriesListedMax).map((hold, index) => {
    const isShown = showsKeys && hold.key.length <= bytesLeft;
    if (isShown) bytesLeft -= hold.key.length;
    const key = isShown ? quotedKey(hold.key) : "<key>";
    const facts =
      `db=${hold.database},cause=${causeNames[hold.cause]},samples=${hold.samples},` +
      `seconds_left=${Math.floor(hold.leftMs / 1000)}`;
    const jump =
      hold.cause === HoldCause.Jump
        ? `,jump_from=${hold.jumpFromMs},jump_ms=${hold.jumpMs},undo_deletes=${hold.wrongTo < 0n ? 0 : hold.deletes}`
        : "";
    return `hidden${index}:${facts}${jump},free=TS.ALTER ${key} HIDDEN FREE,undo=${undoCommand(hold, key)}`;
  });
  const unlisted = Math.max(node.engine.holds.count(nowMs) - hiddenSeriesListedMax, 0);
  return textOf([`unlisted_series:${unlisted}`, ...lines]);
}
