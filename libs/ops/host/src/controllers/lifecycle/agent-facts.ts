import type { HostFacts } from "@triarch/plans";
import type { HostStatus } from "@triarch/cluster-api";

/** An agent as its Host object describes it. The object keeps its last state when the agent goes silent. */
export function agentFacts(name: string, status: HostStatus): HostFacts {
  const { state, version, installedVersion, message, problems = [] } = status;
  const problem = [message, ...problems].filter(Boolean).join("; ");
  return { name, role: "agent", isReady: state === "Ready", version, installedVersion, problem };
}
