import { tmpdir } from "node:os";
import t from "tap";
import { dockerClient, ensureLocalImage } from "@triarch/machine";
import { createDockerRuntime } from "@triarch/runtime-docker";
import { checkProcessContract, checkRuntimeContract, sandboxConfig } from "../support/runtime-contract.ts";
import { connectRuntime } from "../support/session-runtime.ts";
import { sessionRuntime } from "../support/test-node.ts";

const clusterId = process.env["KUBELET_TEST_CLUSTER"] ?? "";
const runtime = await connectRuntime(clusterId);
t.teardown(() => runtime.close());

t.test(`the contract on ${runtime.scheme}`, (t) => checkRuntimeContract(t, runtime));
t.test(`real processes on ${runtime.scheme}`, (t) => checkProcessContract(t, runtime));

if (sessionRuntime === "docker") {
  t.test("a sandbox image that was removed is built again", async (t) => {
    const [docker, image] = [dockerClient(), `triarch/${clusterId}:pause`];
    const restorePauseImage = () => ensureLocalImage(docker, image);
    const own = createDockerRuntime({
      clusterId,
      nodeName: "n2",
      stateDir: tmpdir(),
      pause: { image },
      restorePauseImage,
    });
    const sandbox = await own.createSandbox({ ...sandboxConfig, hostNetwork: true });
    t.ok(sandbox.ready);
    await own.removeSandbox(sandbox.id);
    await docker.getImage(image).remove();
  });
}
