import type { ReactNode } from "react";
import { hrefOf, useRoute } from "../../route.ts";
import { Events } from "./events.tsx";
import { Nodes } from "./nodes.tsx";
import { Pods } from "./pods.tsx";
import { Rollouts } from "./rollouts.tsx";

const tabs = [
  { path: "nodes", title: "Nodes", Tab: Nodes },
  { path: "pods", title: "Pods", Tab: Pods },
  { path: "rollouts", title: "Rollouts", Tab: Rollouts },
  { path: "events", title: "Events", Tab: Events },
] as const;

export function WorkloadsView(): ReactNode {
  const { tab, query } = useRoute();
  const current = tabs.find(({ path }) => path === tab) ?? tabs[0];
  const [namespace, node] = [query.get("namespace") ?? "", query.get("node") ?? ""];
  return (
    <div className="stack">
      <div className="toolbar">
        <nav className="tabs" aria-label="Workloads">
          {tabs.map(({ path, title }) => (
            <a
              key={path}
              href={hrefOf(`workloads/${path}`, { namespace })}
              aria-current={path === current.path ? "page" : undefined}
            >
              {title}
            </a>
          ))}
        </nav>
        {current.path !== "nodes" && (
          <form
            key={namespace}
            className="tools"
            onSubmit={(event) => {
              event.preventDefault();
              const chosen = (new FormData(event.currentTarget).get("namespace") as string).trim();
              location.hash = hrefOf(`workloads/${current.path}`, { namespace: chosen, node });
            }}
          >
            <input name="namespace" aria-label="Namespace" placeholder="All namespaces" defaultValue={namespace} />
            <button>Filter</button>
          </form>
        )}
      </div>
      <current.Tab namespace={namespace} node={node} />
    </div>
  );
}
