/** The view that shows the details of one node: its statistics, charts, connections and INFO fields. */

import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { durationText } from "../../../base/text/duration.ts";
import { type FleetNode, nodeAt } from "../../../deployment/fleet.ts";
import { call, command } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { useRoute } from "../data/route.ts";
import { fromTyped, shown } from "../data/text.ts";
import { Empty, Loading, MayNot, Notice, ViewTitle, WhenLoaded } from "../parts/parts.tsx";
import { ClientsCard } from "./clients.tsx";
import { CurvesCard, type Span } from "./curves.tsx";
import { Figures } from "./figures.tsx";
import { RawInfo } from "./raw-info.tsx";
import { numberOf, parseReading, readingEveryMs, type Watched, withReading } from "./readings.ts";
import { NodeTitle, Picker } from "./title.tsx";
import "./node.css";

export function NodeView(): JSX.Element {
  const { fleet, session } = useSurroundings();
  const { query } = useRoute();
  const address = query.get("address");
  const node = address === null ? fleet.nodes.find(({ isSelf }) => isSelf) : nodeAt(fleet, address);
  const rights = useLoaded("rights", () =>
    call("may", [["INFO"], ["HISTORY", "HOUR"], ["CLIENT", "LIST"]]),
  );
  if (node === undefined) {
    return (
      <>
        <ViewTitle title="Unknown node" tools={<Picker address="" />} />
        <Lack title={`No node has the address ${shown(fromTyped(address ?? ""), 80)}.`}>
          {fleet.missingRight === null
            ? "It may have left, or have a new address."
            : `This user may not run ${fleet.missingRight}, and so sees no other nodes.`}
        </Lack>
      </>
    );
  }
  // A sentinel has no HISTORY, and so no rule for it. Its servers decide.
  const isSentinel = session.mode === "sentinel";
  const span = query.get("span") === "day" ? "day" : "hour";
  return (
    <>
      <NodeTitle node={node} />
      <WhenLoaded loaded={rights}>
        {([mayRead, mayAsk = false, mayList = false]) =>
          mayRead ? (
            <NodeContent
              key={node.address}
              node={node}
              span={span}
              mayList={mayList}
              mayAsk={mayAsk || isSentinel}
            />
          ) : (
            <div class="card">
              <MayNot see="the figures of a node" command="INFO" />
            </div>
          )
        }
      </WhenLoaded>
    </>
  );
}

function Lack({ title, children }: { title: string; children: string }): JSX.Element {
  return (
    <div class="card node-lack">
      <Empty title={title}>{children}</Empty>
    </div>
  );
}

function NodeContent(props: {
  node: FleetNode;
  span: Span;
  mayAsk: boolean;
  mayList: boolean;
}): JSX.Element {
  const { node, span, mayAsk, mayList } = props;
  const { address, label, problem } = node;
  const isDenied = problem?.code === "denied";
  const last = useRef<Watched | undefined>(undefined);
  const read = async (): Promise<Watched | undefined> => {
    // The fleet finds out when that changes, without a failed login every time.
    if (isDenied) return undefined;
    const { text } = await command({ target: address }, ["INFO"]);
    last.current = withReading(last.current, parseReading(text, Date.now()));
    return last.current;
  };
  const { value: watched, error } = useLoaded(address, read, readingEveryMs);
  if (isDenied) return <Lack title={`${label} does not accept this user.`}>{problem.text}</Lack>;
  if (watched === undefined) {
    const reason = problem?.text ?? error;
    if (reason === undefined) return <Loading />;
    return (
      <Lack
        title={`${label} does not answer.`}
      >{`${reason} This view will update when the node answers again.`}</Lack>
    );
  }
  const { reading } = watched;
  const ageMs = Date.now() - reading.atMs;
  const isSilent = error !== undefined || (problem !== null && ageMs > 2 * readingEveryMs);
  const count = numberOf(reading, "connected_clients") ?? 0;
  return (
    <>
      {isSilent && (
        <Notice>
          {label} does not answer. These are the last values that it reported
          {/* A screen reader would repeat the alert with each new age. */}
          <span aria-hidden="true">, {durationText(ageMs / 1000)} ago</span>.
        </Notice>
      )}
      <Figures watched={watched} hasData={node.role !== "sentinel"} />
      <CurvesCard node={node} watched={watched} span={span} mayAsk={mayAsk} />
      <ClientsCard address={address} count={count} mayList={mayList} />
      <RawInfo reading={reading} />
    </>
  );
}
