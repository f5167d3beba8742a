// Runs the controller manager and the scheduler against one `triarch api`, whose start has built their bundle.
import { join } from "node:path";
import type { ApiClient } from "./api-client.ts";
import { top } from "../support/cluster.ts";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const startTimeoutMs = 60_000;
const stopTimeoutMs = 10_000;

/** Resolves once they are leaders. @returns a function that stops them */
export async function startComponents(
  api: ApiClient,
  apps = ["controller-manager", "scheduler"],
): Promise<() => Promise<void>> {
  const { kubeconfig, caFile } = api.server;
  const programs = apps.map((app) => {
    const args = [join(top, "dist", `${app}.js`), "--kubeconfig", kubeconfig, "--health-port", "0"];
    return startProgram(process.execPath, app === "scheduler" ? args : [...args, "--root-ca-file", caFile]);
  });
  const stop = async (): Promise<void> => {
    for (const program of programs) program.signal("SIGTERM");
    await Promise.all(programs.map((program) => program.ended(stopTimeoutMs)));
  };
  try {
    for (const name of apps) {
      const path = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-${name}`;
      await until(`${name} to lead`, startTimeoutMs, async () => (await api.get(path))["spec"]);
    }
  } catch (error) {
    await stop();
    throw new Error(programs.map((program) => program.output()).join("\n"), { cause: error });
  }
  return stop;
}
