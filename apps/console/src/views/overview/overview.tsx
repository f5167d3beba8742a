import type { ReactNode } from "react";
import type { Overview } from "@triarch/console-model";
import { Empty, Loaded, Panel } from "../../components/panel.tsx";
import { Command, Message, ProblemText } from "../../components/text.tsx";
import { useShell } from "../../live/shell-context.ts";
import { hrefOf } from "../../route.ts";
import { Diagram } from "./diagram.tsx";
import { Traffic } from "./traffic.tsx";

export function OverviewView(): ReactNode {
  const { overview: live } = useShell();
  return (
    <>
      {live.value === undefined && <h1 className="visually-hidden">Overview</h1>}
      <Loaded live={live}>
        {(overview) => (
          <div className="stack">
            <Verdict overview={overview} />
            <Panel title="Servers">
              <Diagram overview={overview} />
            </Panel>
            {overview.problems.length > 0 && <Problems overview={overview} />}
            {overview.backupRisks.length > 0 && <BackupRisks overview={overview} />}
            {overview.isAvailable ? (
              <Traffic />
            ) : (
              <Panel title="Requests">
                <Empty>No request is served.</Empty>
              </Panel>
            )}
          </div>
        )}
      </Loaded>
    </>
  );
}

function Verdict({
  overview: { tone, headline, nextSteps, backups, volumes, unknown },
}: {
  readonly overview: Overview;
}): ReactNode {
  return (
    <div className={`verdict ${tone}`}>
      <h1 aria-live="polite">{headline}</h1>
      {unknown.length > 0 && <p className="muted">Not checked: {unknown.join("; ")}.</p>}
      {backups !== undefined && (
        <p className="muted">
          <a href={hrefOf("backups")}>Backups</a>: {backups}
        </p>
      )}
      {volumes.map((line, i) => (
        <p key={line} className="muted">
          {i === 0 && (
            <>
              <a href={hrefOf("backups")}>Volumes</a>:{" "}
            </>
          )}
          <Message text={line} />
        </p>
      ))}
      {nextSteps.map(({ when, command }) => (
        <div key={command} className="next-step">
          <p>{when}:</p>
          <Command text={command} />
        </div>
      ))}
    </div>
  );
}

function BackupRisks({ overview: { backupRisks } }: { readonly overview: Overview }): ReactNode {
  return (
    <Panel title="Backup warnings">
      <ul className="problems">
        {backupRisks.map((risk) => (
          <li key={risk.message}>
            <ProblemText problem={risk} />
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function Problems({ overview: { problems, problemsOmitted } }: { readonly overview: Overview }): ReactNode {
  return (
    <Panel title="Problems">
      <ul className="problems">
        {problems.map((problem, i) => (
          <li key={i}>
            <ProblemText problem={problem} />
          </li>
        ))}
        {problemsOmitted > 0 && (
          <li>
            and {problemsOmitted} more, which <code>triarch status</code> lists
          </li>
        )}
      </ul>
    </Panel>
  );
}
