// One pod's state, events, labels and live logs.
import { useLayoutEffect, useRef, useState, type ReactNode } from "react";
import { commandLine, type PodRow } from "@triarch/console-model";
import { Dialog } from "../../components/dialog.tsx";
import { Empty, Loaded } from "../../components/panel.tsx";
import { Command } from "../../components/text.tsx";
import { useShell } from "../../live/shell-context.ts";
import { useTopic } from "../../live/use-topic.ts";
import { PodCauses } from "./pod-causes.tsx";

/** The log follows its end while the reader is this close to it. */
const followDistancePx = 40;

export function PodDialog({ pod, onClose }: { readonly pod: PodRow; readonly onClose: () => void }): ReactNode {
  const { namespace, name, labels, containers } = pod;
  const first = containers.find(({ tone }) => tone === "bad") ?? containers.find(({ isInit }) => !isInit);
  const [container, setContainer] = useState(first?.name ?? "");
  const live = useTopic("logs", { namespace, pod: name, container });
  const flags = useShell().commands?.kubectlFlags ?? [];
  return (
    <Dialog title={`${namespace}/${name}`} isWide onClose={onClose}>
      <PodCauses pod={pod} />
      <ul className="chips" aria-label="Labels">
        {labels.map((label) => (
          <li key={label} className="chip">
            {label}
          </li>
        ))}
      </ul>
      {containers.length > 1 && (
        <label>
          Container
          <select value={container} onChange={({ target }) => setContainer(target.value)}>
            {containers.map((choice) => (
              <option key={choice.name} value={choice.name}>
                {choice.isInit ? `${choice.name} (init)` : choice.name}
              </option>
            ))}
          </select>
        </label>
      )}
      <Loaded live={live}>
        {(text) => (text === "" ? <Empty>The container has written nothing.</Empty> : <Log text={text} />)}
      </Loaded>
      <Command
        text={commandLine(
          "kubectl",
          "logs",
          "--follow",
          name,
          "--namespace",
          namespace,
          "--container",
          container,
          flags,
        )}
      />
      <div className="buttons">
        <button onClick={onClose}>Close</button>
      </div>
    </Dialog>
  );
}

function Log({ text }: { readonly text: string }): ReactNode {
  const box = useRef<HTMLPreElement>(null);
  const isFollowing = useRef(true);
  useLayoutEffect(() => {
    if (isFollowing.current) box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [text]);
  return (
    <pre
      ref={box}
      className="log"
      tabIndex={0}
      role="group"
      aria-label="Log"
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) =>
        (isFollowing.current = scrollHeight - scrollTop - clientHeight < followDistancePx)
      }
    >
      {text}
    </pre>
  );
}
