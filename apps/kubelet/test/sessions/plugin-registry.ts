// A device plugin that registers only through plugins_registry/, as the SR-IOV plugin does.
import { once } from "node:events";
import { rename } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { handle, serveGrpc } from "@triarch/grpc";
import { waitFor } from "@triarch/test-support";
import { pluginApi } from "../../src/devices/plugin-api.ts";
import { registrationApi } from "../../src/volumes/csi/csi-api.ts";
import { widget } from "../support/device-plugin.ts";
import { podsOn } from "../support/pods.ts";
import { sessionRuntime, startTestNode } from "../support/test-node.ts";

const node = await startTestNode(sessionRuntime, "10.99.7.0/24");
t.teardown(() => node.close());

t.test("its devices reach a pod, and go with its socket", async (t) => {
  const registry = join(node.dataDir, "kubelet/plugins_registry");
  const errors: string[] = [];
  const endpoint = "/var/lib/kubelet/plugins_registry/widget.sock";
  await using resources = new AsyncDisposableStack();
  const server = await serveGrpc(join(registry, "widget.sock"), [
    handle(registrationApi.getInfo, () => ({
      type: "DevicePlugin",
      name: widget,
      endpoint,
      supportedVersions: ["v1alpha1", "v1beta1"],
    })),
    handle(registrationApi.notify, ({ error }) => {
      errors.push(error);
      return {};
    }),
    handle(pluginApi.options, () => ({})),
    handle(pluginApi.listAndWatch, async function* (_request, signal) {
      yield { devices: [{ id: "a", health: "Healthy" }] };
      if (!signal.aborted) await once(signal, "abort");
    }),
    handle(pluginApi.allocate, ({ containers }) => ({
      containers: containers.map(({ ids }) => ({ env: { WIDGETS: ids.join() } })),
    })),
  ]);
  resources.defer(() => server.close());
  const allocatable = (count: string) =>
    waitFor(
      async () => {
        const { status } = await node.client.get<Node>(resourceRefs.nodes, { name: node.name });
        return status?.allocatable?.[widget] === count ? true : undefined;
      },
      { what: `${count} allocatable widgets` },
    );

  t.match(await waitFor(() => errors[0], { what: "the plugin is told" }), /need the kubelet's --device-plugin-dir/);
  await node.stopKubelet();
  await node.startKubelet([`--device-plugin-dir=${join(tmpdir(), "device-plugins")}`]);
  await allocatable("1");
  t.equal(await podsOn(node).output("user", "echo $WIDGETS", { resources: { limits: { [widget]: "1" } } }), "a");
  t.equal(errors.at(-1), "");
  await rename(join(registry, "widget.sock"), join(registry, ".removed"));
  await allocatable("0");
});
