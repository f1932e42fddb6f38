/**
 * The frame around every view, with the navigation and the logged-in user. It also keeps the state of all nodes
 * (`Fleet`) up to date for the views.
 */

import type { ComponentChildren, ComponentType, JSX } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { messageOf } from "../../../base/attempt.ts";
import type { SessionInfo } from "../../protocol.ts";
import { WithActions } from "../actions/actions.tsx";
import { CommandsView } from "../commands/commands.tsx";
import { ConsoleView } from "../console/console.tsx";
import { call, pollMsMax } from "../data/api.ts";
import { SurroundingsContext, useLoaded, useSurroundings } from "../data/hooks.ts";
import { hrefOf, useRoute, type ViewName } from "../data/route.ts";
import { shown } from "../data/text.ts";
import { KeysView } from "../keys/keys.tsx";
import { NodeView } from "../node/node.tsx";
import { OverviewView } from "../overview/overview.tsx";
import { Empty, Loading, Notice, ViewTitle } from "../parts/parts.tsx";
import { SitesView } from "../sites/sites.tsx";
import { SlotsView } from "../slots/slots.tsx";
import { Brand } from "./brand.tsx";

const fleetEveryMs = 2000;

interface View {
  readonly name: ViewName;
  readonly title: string;
  readonly Component: ComponentType;
  /** Default: all. */
  readonly modes?: readonly SessionInfo["mode"][];
}

const views: readonly View[] = [
  { name: "overview", title: "Overview", Component: OverviewView },
  { name: "node", title: "Nodes", Component: NodeView },
  { name: "slots", title: "Slots", Component: SlotsView, modes: ["cluster"] },
  { name: "commands", title: "Commands", Component: CommandsView },
  { name: "keys", title: "Keys", Component: KeysView },
  { name: "console", title: "Console", Component: ConsoleView },
  { name: "sites", title: "Sites", Component: SitesView, modes: ["cluster", "standalone"] },
];

export function Shell(props: { session: SessionInfo; onLogout: () => void }): JSX.Element {
  const { session } = props;
  const route = useRoute();
  const loaded = useLoaded("site", () => call("site", null, pollMsMax), fleetEveryMs);
  const { value: fleet, error, reload: reloadFleet } = loaded;
  const offered = views.filter(({ modes }) => modes?.includes(session.mode) ?? true);
  const view = offered.find(({ name }) => name === route.view);
  const Content = view?.Component ?? NotFound;
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    document.title = `${view?.title ?? "Not found"} · Atoll`;
    scrollTo(0, 0);
  }, [view]);
  const logOut = (): Promise<void> => call("logout", null).then(props.onLogout, reloadFleet);
  return (
    <>
      <header class="top">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <Brand />
        <nav aria-label="Views">
          {offered.map(({ name, title }) => (
            <a
              key={name}
              href={hrefOf(name)}
              aria-current={name === view?.name ? "page" : undefined}
            >
              {title}
            </a>
          ))}
        </nav>
        <div class="tools">
          <span class="muted" title={`Atoll ${session.version}`}>
            {fleet?.nodes.find(({ isSelf }) => isSelf)?.address}
          </span>
          {session.hasLoggedIn && (
            <>
              <span class="user">{shown(session.user, 40)}</span>
              <button type="button" onClick={logOut}>
                Log out
              </button>
            </>
          )}
        </div>
      </header>
      <main ref={main} class="view" tabIndex={-1}>
        {error !== undefined && (
          <Notice>
            {error} {fleet && "What you see is out of date. "}Trying again…
          </Notice>
        )}
        {fleet === undefined ? (
          error === undefined && <Loading />
        ) : (
          <SurroundingsContext.Provider value={{ session, fleet, reloadFleet }}>
            <Guarded>
              <WithActions>
                <Guarded key={route.view}>
                  <Content />
                </Guarded>
              </WithActions>
            </Guarded>
          </SurroundingsContext.Provider>
        )}
      </main>
    </>
  );
}

/** A reply that cannot be shown must not take the navigation with it. Each new fleet brings another attempt. */
function Guarded({ children }: { children: ComponentChildren }): JSX.Element {
  const [error, retry] = useErrorBoundary();
  const { fleet } = useSurroundings();
  const failedWith = useRef(fleet);
  if (!error) failedWith.current = fleet;
  useEffect(() => {
    if (failedWith.current !== fleet) retry();
  }, [fleet]);
  if (!error) return <>{children}</>;
  return <Notice>This view has failed: {messageOf(error)}. Trying again…</Notice>;
}

function NotFound(): JSX.Element {
  return (
    <>
      <ViewTitle title="Not found" />
      <Empty title="This node has no such view.">
        <a href={hrefOf("overview")}>Go to the overview</a>
      </Empty>
    </>
  );
}
