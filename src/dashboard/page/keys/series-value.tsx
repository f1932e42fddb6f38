/** Shows the selected time series. Also contains the panel that charts all series matching a label filter. */
import type { JSX } from "preact";
import { seriesCurvesMax } from "../../../base/limits.ts";
import { countText } from "../../../base/text/format.ts";
import { fieldsOf, type Reply } from "../../../resp/reply.ts";
import { shown } from "../data/text.ts";
import { Card, Empty, WhenLoaded } from "../parts/parts.tsx";
import { type Address, go, hrefTo } from "./address.ts";
import { Bytes, Finder, LinkToKey, Opened, useFresh } from "./pieces.tsx";
import type { Desk } from "./questions.tsx";
import { filterFor, findSeries } from "./series.ts";
import { SeriesChart } from "./series-chart.tsx";
import { hasDates, lengthText, timeText } from "./series-layout.ts";
import { accepted } from "./store.ts";

export function SeriesValue({ desk, name }: { desk: Desk; name: string }): JSX.Element {
  const loaded = useFresh(desk, "", async () => {
    const [info, newest] = await desk.store.ask([
      ["TS.INFO", name],
      ["TS.GET", name],
    ]);
    return { info: fieldsOf(accepted(info!)), newest: newest! };
  });
  // The chart needs TS.INFO, too, and reports its errors.
  return (
    <>
      <SeriesChart desk={desk} keys={[name]} />
      {loaded.value && <Traits address={desk.address} {...loaded.value} />}
    </>
  );
}

function newestText({ type, text, items: [time, value] }: Reply): string {
  if (time === undefined) return type === "error" ? text.replace("NOPERM ", "") : "None";
  return `${Number(value?.text)} at ${timeText(BigInt(time.text), hasDates(BigInt(time.text)))}`;
}

function Traits(props: { address: Address; info: Map<string, Reply>; newest: Reply }): JSX.Element {
  const { address, info } = props;
  const [labels = [], rules = []] = ["labels", "rules"].map((name) => info.get(name)?.items);
  const retentionMs = Number(info.get("retentionTime")?.text);
  const source = info.get("sourceKey");
  return (
    <dl class="keys-traits padded">
      <dt>Newest</dt>
      <dd>{newestText(props.newest)}</dd>
      <dt>Labels</dt>
      <dd class="keys-pairs">
        {labels.length === 0 && "None"}
        {labels.map(({ items: [name, value] }) => {
          const filter = filterFor(name!.text, value!.text);
          const text = <Bytes key={name!.text} of={`${name!.text}=${value!.text}`} />;
          if (filter === undefined) return text;
          return (
            <a key={filter} href={hrefTo({ ...address, key: undefined, labels: filter })}>
              {text}
            </a>
          );
        })}
      </dd>
      <dt>Retention</dt>
      <dd>{retentionMs > 0 ? lengthText(retentionMs) : "Forever"}</dd>
      <dt>Rules</dt>
      <dd>
        {rules.length === 0 && source?.type !== "string" && "None"}
        {source?.type === "string" && (
          <p>
            Computed from <LinkToKey address={address} name={source.text} />
          </p>
        )}
        {rules.map(({ items: [target, length, aggregator] }) => (
          <p key={target!.text}>
            {shown(aggregator!.text).toLowerCase()} of each {lengthText(Number(length!.text))} goes
            to <LinkToKey address={address} name={target!.text} />
          </p>
        ))}
      </dd>
    </dl>
  );
}

export function LabelsPanel({ desk, labels }: { desk: Desk; labels: string }): JSX.Element {
  const { address, store } = desk;
  const loaded = useFresh(desk, labels, async () =>
    labels === "" ? [] : findSeries(store, labels),
  );
  const count = loaded.value?.length ?? 0;
  const note =
    count > seriesCurvesMax &&
    `The first ${seriesCurvesMax} of ${countText(count)}. Add a label to the filter to see other series.`;
  const reload = (
    <button type="button" onClick={desk.reload}>
      Reload
    </button>
  );
  return (
    <Opened address={address}>
      <Card title="Series by their labels" note={note} tools={reload}>
        <div class="keys-bar keys-labels">
          <Finder
            label="Labels, such as room=hall unit!=K"
            value={labels}
            onFind={(typed) => go({ ...address, labels: typed })}
          />
        </div>
        <WhenLoaded loaded={loaded}>
          {(keys) =>
            keys.length === 0 ? (
              <Empty title={labels ? "No series has these labels." : "Name a label."} />
            ) : (
              <SeriesChart desk={desk} keys={keys.slice(0, seriesCurvesMax)} />
            )
          }
        </WhenLoaded>
      </Card>
    </Opened>
  );
}
