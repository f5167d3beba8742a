// Every change goes through this dialog, which says what it does and shows the equivalent command.
import { useState, type ReactNode, type SyntheticEvent } from "react";
import { describeAction, type Action, type CommandContext, type Problem } from "@triarch/console-model";
import { useShell } from "../live/shell-context.ts";
import { useConnection } from "../live/use-topic.ts";
import { Dialog } from "./dialog.tsx";
import { Command, ProblemText } from "./text.tsx";

interface ActionDialogProps {
  readonly action: Action;
  readonly context: CommandContext;
  readonly onClose: () => void;
}

export function ActionDialog({ action: proposed, context, onClose }: ActionDialogProps): ReactNode {
  const connection = useConnection();
  const [action, setAction] = useState(proposed);
  const [typed, setTyped] = useState("");
  const [problem, setProblem] = useState<Problem>();
  const { title, effect, command, confirmation } = describeAction(action, context);
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    void connection.start(action, typed).then((response) => {
      if (response.type === "problem") return setProblem(response.problem);
      onClose();
      scrollTo({ top: 0 });
    });
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form onSubmit={submit}>
        <p>{effect}</p>
        {action.kind === "scale" && (
          <label>
            Replicas
            <input
              type="number"
              min={0}
              required
              defaultValue={action.replicas}
              onChange={({ target }) =>
                target.validity.valid && setAction({ ...action, replicas: target.valueAsNumber })
              }
            />
          </label>
        )}
        {action.kind === "save" && (
          <label>
            File
            <input
              required
              value={action.file}
              onChange={({ target }) => setAction({ ...action, file: target.value })}
            />
          </label>
        )}
        <Command text={command} />
        {confirmation !== undefined && (
          <label>
            <span>
              Type <strong>{confirmation}</strong> to confirm
            </span>
            <input
              autoComplete="off"
              spellCheck={false}
              value={typed}
              onChange={({ target }) => setTyped(target.value)}
            />
          </label>
        )}
        {problem && (
          <p className="notice bad" role="alert">
            <ProblemText problem={problem} />
          </p>
        )}
        <div className="buttons">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button
            className={confirmation === undefined ? "primary" : "danger"}
            disabled={(confirmation ?? typed) !== typed}
          >
            Confirm
          </button>
        </div>
      </form>
    </Dialog>
  );
}

interface ActionButtonProps {
  readonly action: Action | (() => Action);
  /** Why the user cannot start it. */
  readonly denial: string | undefined;
  /** Tells the buttons of a table apart for a screen reader. */
  readonly subject?: string;
  readonly isPrimary?: boolean;
  readonly children: string;
}

export function ActionButton({ action, denial, subject, isPrimary = false, children }: ActionButtonProps): ReactNode {
  const { propose } = useShell();
  return (
    <button
      className={isPrimary ? "primary" : "small"}
      aria-label={subject === undefined ? undefined : `${children}: ${subject}`}
      disabled={denial !== undefined}
      title={denial}
      onClick={() => propose(typeof action === "function" ? action() : action)}
    >
      {children}
    </button>
  );
}
