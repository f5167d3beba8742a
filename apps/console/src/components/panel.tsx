import { useId, type ReactNode } from "react";
import { timeOfDay } from "../format.ts";
import type { Live } from "../live/use-topic.ts";
import { ProblemText } from "./text.tsx";

interface PanelProps {
  readonly title: string;
  /** Shown beside the title. */
  readonly tools?: ReactNode;
  readonly children: ReactNode;
}

export function Panel({ title, tools, children }: PanelProps): ReactNode {
  const id = useId();
  return (
    <section className="panel" aria-labelledby={id}>
      <div className="panel-head">
        <h2 id={id}>{title}</h2>
        {tools !== undefined && <div className="tools">{tools}</div>}
      </div>
      {children}
    </section>
  );
}

/** Shows a topic's value, or that it is loading, has failed or is stale. */
export function Loaded<Value>({
  live,
  children,
}: {
  readonly live: Live<Value>;
  readonly children: (value: Value) => ReactNode;
}): ReactNode {
  const { value, problem, problemSinceMs = 0 } = live;
  const isDenied = problem?.code === "forbidden" || problem?.code === "rejected";
  return (
    <>
      {problem && (
        <p className={`notice ${value !== undefined ? "warning" : isDenied ? "neutral" : "bad"}`} role="status">
          {value !== undefined && <strong>Stale since {timeOfDay(problemSinceMs)}: </strong>}
          <ProblemText problem={problem} />
        </p>
      )}
      {value === undefined && !problem && <p className="empty loading">Loading…</p>}
      {value !== undefined && <div className={problem ? "stale" : undefined}>{children(value)}</div>}
    </>
  );
}

export function Empty({ children }: { readonly children: ReactNode }): ReactNode {
  return <p className="empty">{children}</p>;
}
