/** The view that lists the sites whose uplinks send data to this centre. Sites with the worst status come first. */

import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { counted, countText } from "../../../base/text/format.ts";
import { type SiteRow, siteConditions } from "../../../deployment/sites/row.ts";
import type { VisibleSites } from "../../protocol.ts";
import { call } from "../data/api.ts";
import { useLoaded } from "../data/hooks.ts";
import { hrefWith, useRoute } from "../data/route.ts";
import { Card, Empty, MayNot, Notice, ShowAll, ViewTitle, WhenLoaded } from "../parts/parts.tsx";
import { SitesTable, statusBadges } from "./sites-table.tsx";
import "./sites.css";

const everyMs = 5000;
const whileSearchingMs = 200;
const firstRowCount = 100;

export function SitesView(): JSX.Element {
  const mustSearch = useRef(false);
  const load = (): Promise<VisibleSites> => {
    const input = { mustSearch: mustSearch.current };
    mustSearch.current = false;
    return call("sites", input);
  };
  const loaded = useLoaded("sites", load, everyMs);
  const list = loaded.value?.kind === "list" ? loaded.value : undefined;
  useEffect(() => {
    if (!list?.isSearching || list.sites.length > 0) return undefined;
    const timer = setTimeout(loaded.reload, whileSearchingMs);
    return () => clearTimeout(timer);
  }, [list]);
  const search = (): void => {
    mustSearch.current = true;
    loaded.reload();
  };
  const button = list && (
    <button type="button" aria-busy={list.isSearching} onClick={search}>
      {list.isSearching ? "Searching…" : "Search for new sites"}
    </button>
  );
  return (
    <>
      <ViewTitle title="Sites" note={list && `in database ${list.database}`} tools={button} />
      <WhenLoaded loaded={loaded}>{(value) => <Content value={value} />}</WhenLoaded>
    </>
  );
}

function Content({ value }: { value: VisibleSites }): JSX.Element {
  if (value.kind === "forbidden") return <MayNot see="the sites" command={value.commands} />;
  const { sites, gaps, database } = value;
  if (sites.length === 0 && gaps.length === 0) {
    return (
      <Empty title="No site sends its data here.">
        This view lists the sites that use this server as the centre for <code>atoll uplink</code>.
        If they send to another database, set <code>http-sites-db</code>.
      </Empty>
    );
  }
  return (
    <>
      {gaps.length > 0 && (
        <Notice tone="warning">
          <strong>This list may be incomplete.</strong> {gaps.join(" ")}
        </Notice>
      )}
      {sites.length > 0 && <List database={database} sites={sites} />}
    </>
  );
}

function List({ sites, database }: { sites: readonly SiteRow[]; database: number }): JSX.Element {
  const chosen = useRoute().query.get("status") ?? undefined;
  const [filter, setFilter] = useState("");
  const [showsAll, setShowsAll] = useState(false);
  const matching = withStatus(sites, chosen).filter(({ prefix, text, release }) =>
    `${prefix} ${text} ${release ?? ""}`.toLowerCase().includes(filter.trim().toLowerCase()),
  );
  const input = (
    <input
      type="search"
      aria-label="Filter the sites"
      placeholder="Filter"
      value={filter}
      onInput={(event) => setFilter(event.currentTarget.value)}
    />
  );
  return (
    <>
      <Counts sites={sites} chosen={chosen} />
      <Card title={headlineOf(sites)} tools={input}>
        {matching.length === 0 ? (
          <Empty title="No site matches." />
        ) : (
          <SitesTable
            database={database}
            sites={showsAll ? matching : matching.slice(0, firstRowCount)}
          />
        )}
        {matching.length > firstRowCount && (
          <ShowAll count={matching.length} showsAll={showsAll} onChange={setShowsAll} />
        )}
      </Card>
    </>
  );
}

/** Each count is a link that narrows the list. A site counts for each of its conditions. */
function Counts(props: { sites: readonly SiteRow[]; chosen: string | undefined }): JSX.Element {
  return (
    <nav class="sites-counts" aria-label="Sites by status">
      {([undefined, ...siteConditions, "ok"] as const).map((status) => {
        const count = withStatus(props.sites, status).length;
        const isChosen = status === props.chosen;
        if (count === 0 && !isChosen) return undefined;
        const [tone, title] = status === undefined ? ["accent", "All"] : statusBadges[status];
        return (
          <a key={title} class={`card ${tone}`} href={hrefWith({ status })} aria-current={isChosen}>
            <strong>{countText(count)}</strong> {title}
          </a>
        );
      })}
    </nav>
  );
}

function withStatus(sites: readonly SiteRow[], wanted: string | undefined): readonly SiteRow[] {
  if (wanted === undefined) return sites;
  return sites.filter(
    ({ status, conditions }) => status === wanted || conditions.some((each) => each === wanted),
  );
}

export function headlineOf(sites: readonly SiteRow[]): string {
  const count = sites.filter(({ status }) => status !== "ok").length;
  const all = counted(sites.length, "site");
  if (count === 0) return `${all} reporting`;
  return `${countText(count)} of ${all} ${count === 1 ? "needs" : "need"} attention`;
}
