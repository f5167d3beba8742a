// The servers by zone, each with its link to the others, and the nodes below them.
import type { ReactNode } from "react";
import type { Overview, ServerCard } from "@triarch/console-model";
import { ActionButton } from "../../components/action-dialog.tsx";
import { Badge } from "../../components/text.tsx";
import { counted } from "../../format.ts";
import { useAdministratorDenial } from "../../live/shell-context.ts";
import { hrefOf } from "../../route.ts";

const roleTones = {
  leader: "accent",
  follower: "good",
  serving: "good",
  learner: "neutral",
  "no leader": "warning",
  "not ready": "warning",
  "not checked": "neutral",
  unreachable: "bad",
} as const;
/** Past this, one square represents several nodes. */
const squaresMax = 200;

export function Diagram({
  overview: { servers, workers, isAvailable, isStopped },
}: {
  readonly overview: Overview;
}): ReactNode {
  const leader = servers.find(({ role }) => role === "leader");
  return (
    <div className={isAvailable ? "diagram" : "diagram down"}>
      <div className="bus">
        <span>
          {leader
            ? `Replicated from ${leader.name}${leader.log ? `, term ${leader.log.term}` : ""}`
            : isAvailable
              ? "API servers"
              : "No leader"}
        </span>
      </div>
      <div className="zones">
        {[...Map.groupBy(servers, ({ zone }) => zone)].map(([zone, members]) => (
          <div key={zone} className={zone === "" ? "zone" : "zone named"} style={{ flexGrow: members.length }}>
            <ul aria-label={zone === "" ? "Servers" : `Servers in zone ${zone}`}>
              {members.map((server) => (
                <Server key={server.name} server={server} isAvailable={isAvailable} />
              ))}
            </ul>
            {zone !== "" && <p className="muted">Zone {zone}</p>}
          </div>
        ))}
      </div>
      <Nodes workers={workers} isAvailable={isAvailable} isStopped={isStopped} />
    </div>
  );
}

function Server({ server, isAvailable }: { readonly server: ServerCard; readonly isAvailable: boolean }): ReactNode {
  const { name, address, role, log, holds, maintenance } = server;
  const denial = useAdministratorDenial() ?? (isAvailable ? undefined : "This needs a quorum");
  return (
    <li className={`server ${roleTones[role]}`} aria-label={`${name}, ${role}`}>
      <div className="server-head">
        <strong>{name}</strong>
        <Badge tone={roleTones[role]}>{role}</Badge>
      </div>
      <p className="muted">
        {address}
        {log && isAvailable && role !== "leader" && <span>{log.lag === 0 ? "up to date" : `${log.lag} behind`}</span>}
      </p>
      <div className="chips">
        {holds.map((held) => (
          <span key={held} className="chip">
            {held}
          </span>
        ))}
        {maintenance !== undefined && <Badge tone="warning">maintenance: {maintenance}</Badge>}
      </div>
      <div className="tools">
        {role === "follower" && maintenance === undefined && (
          <ActionButton action={{ kind: "moveLeader", server: name }} denial={denial} subject={name}>
            Make leader
          </ActionButton>
        )}
        <ActionButton
          action={{ kind: "maintenance", host: name, isOn: maintenance === undefined }}
          denial={denial}
          subject={name}
        >
          {maintenance === undefined ? "Maintenance" : "End maintenance"}
        </ActionButton>
      </div>
    </li>
  );
}

function Nodes({
  workers,
  isAvailable,
  isStopped,
}: Pick<Overview, "workers" | "isAvailable" | "isStopped">): ReactNode {
  if (isStopped) return <p className="workers muted">The nodes are stopped with the cluster.</p>;
  if (workers === undefined)
    return (
      <p className="workers muted">
        {isAvailable
          ? "The nodes cannot be read."
          : "The state of the nodes is unknown. A node that is up keeps its pods running."}
      </p>
    );
  const { ready, notReady } = workers;
  const perSquare = Math.max(1, Math.ceil((ready + notReady) / squaresMax));
  const squares = (count: number, tone: string): ReactNode =>
    Array.from({ length: Math.ceil(count / perSquare) }, (_, i) => <i key={i} className={tone} />);
  return (
    <div className="workers">
      <p>
        <a href={hrefOf("workloads/nodes")}>{counted(ready + notReady, "node")}</a>
        {ready + notReady > 0 && (
          <span className="muted">, {notReady === 0 ? "all ready" : `${notReady} not ready`}</span>
        )}
      </p>
      <div className="squares">
        {squares(notReady, "bad")}
        {squares(ready, "good")}
      </div>
    </div>
  );
}
