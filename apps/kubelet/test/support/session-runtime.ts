// The session's runtime, for a test that looks at containers beside the kubelet.
import { tmpdir } from "node:os";
import type { NodeRuntime } from "@triarch/cri";
import { localImage } from "@triarch/machine";
import { createCriRuntime } from "@triarch/runtime-cri";
import { createDockerRuntime } from "@triarch/runtime-docker";
import { criEndpoint } from "./test-node.ts";

export async function connectRuntime(clusterId: string): Promise<NodeRuntime & AsyncDisposable> {
  const common = { clusterId, nodeName: "node-1", stateDir: tmpdir() };
  const runtime =
    criEndpoint === undefined
      ? createDockerRuntime({ ...common, pause: { image: localImage } })
      : await createCriRuntime({ ...common, endpoint: criEndpoint, logDir: tmpdir() });
  return Object.assign(runtime, { [Symbol.asyncDispose]: () => runtime.close() });
}
