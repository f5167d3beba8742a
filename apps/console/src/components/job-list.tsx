// The running actions, the failed ones, and the last one that has ended.
import { useState, type ReactNode } from "react";
import { shownJobs, type Job } from "@triarch/console-model";
import { useShell } from "../live/shell-context.ts";
import { useConnection } from "../live/use-topic.ts";
import { Badge, Message, ProblemText } from "./text.tsx";

const states = {
  running: { tone: "accent", text: "Running" },
  succeeded: { tone: "good", text: "Done" },
  failed: { tone: "bad", text: "Failed" },
  skipped: { tone: "neutral", text: "Skipped" },
  stopped: { tone: "neutral", text: "Stopped" },
} as const;
const dismissedKey = "dismissed-jobs";

export function JobList(): ReactNode {
  const { jobs } = useShell();
  const [dismissed, setDismissed] = useState(() => sessionStorage.getItem(dismissedKey)?.split(" ") ?? []);
  const dismiss = (id: string): void => {
    const ids = [...dismissed.filter((old) => jobs.some((job) => job.id === old)), id];
    sessionStorage.setItem(dismissedKey, ids.join(" "));
    setDismissed(ids);
  };
  const shown = shownJobs(jobs, dismissed);
  return (
    <div className="jobs" role="status" aria-label="Actions">
      {shown.map((job) => (
        <JobLine key={job.id} job={job} onDismiss={() => dismiss(job.id)} />
      ))}
    </div>
  );
}

function JobLine({ job, onDismiss }: { readonly job: Job; readonly onDismiss: () => void }): ReactNode {
  const connection = useConnection();
  const { tone, text } = states[job.state];
  const isRunning = job.state === "running";
  return (
    <div className="job">
      <Badge tone={tone}>{text}</Badge>
      <div>
        <strong>{job.title}</strong>
        {job.summary !== "" && <span className="muted"> · {job.summary}</span>}
        {job.problem && (
          <p>
            <ProblemText problem={job.problem} />
          </p>
        )}
        {job.notes.map((note, i) => (
          <p key={i} className="muted">
            <Message text={note} />
          </p>
        ))}
      </div>
      <button className="small" onClick={isRunning ? () => void connection.stop(job.id) : onDismiss}>
        {isRunning ? "Stop" : "Dismiss"}
      </button>
    </div>
  );
}
