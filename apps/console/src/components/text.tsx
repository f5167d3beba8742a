// Small pieces of text.
import { useState, type ReactNode } from "react";
import type { Problem, Tone } from "@triarch/console-model";

export function Badge({ tone, children }: { readonly tone: Tone | "accent"; readonly children: ReactNode }): ReactNode {
  return <span className={`badge ${tone}`}>{children}</span>;
}

/** Messages of the CLI begin in lower case and put commands in backticks. */
export function Message({ text }: { readonly text: string }): ReactNode {
  return text.split("`").map((part, i) => (i % 2 === 1 ? <code key={i}>{part}</code> : part));
}

export function ProblemText({ problem: { message, remedy } }: { readonly problem: Problem }): ReactNode {
  return (
    <>
      <Message text={message} />
      {remedy !== undefined && (
        <span className="remedy">
          <Message text={remedy} />
        </span>
      )}
    </>
  );
}

export function Command({ text }: { readonly text: string }): ReactNode {
  const [copied, setCopied] = useState("");
  const copy = (): void => void navigator.clipboard.writeText(text).then(() => setCopied(text));
  return (
    <div className="command">
      <code>{text}</code>
      <button type="button" className="small" onClick={copy}>
        {copied === text ? "Copied" : "Copy"}
      </button>
    </div>
  );
}

export function Meter({
  done,
  total,
  label,
}: {
  readonly done: number;
  readonly total: number;
  readonly label: string;
}): ReactNode {
  return <progress value={total === 0 ? 1 : done} max={Math.max(1, total)} aria-label={label} />;
}
