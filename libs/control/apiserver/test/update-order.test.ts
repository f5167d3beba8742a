// Changes that admission makes to an update are treated like the client's own.
import t from "tap";
import { findResource, type ResourceInfo } from "@triarch/api";
import { childOf, type MutableObject, objectAt } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { systemPlatform } from "@triarch/platform";
import { admissionChain, type AdmissionPlugin } from "../src/admission/admission.ts";
import { webhookClient } from "../src/tunnel/webhook-client.ts";
import { conversions } from "../src/resources/conversions.ts";
import { createObject } from "../src/registry/create.ts";
import { customResourceLookup } from "../src/resources/custom-resources.ts";
import type { Registry, WriteRequest } from "../src/registry/registry.ts";
import { updateObject } from "../src/registry/update.ts";
import { clusterIps } from "../src/services/cluster-ips.ts";
import { nodePorts } from "../src/services/node-ports.ts";
import { serviceAllocator } from "../src/services/service-allocator.ts";
import { parseServiceCidrs } from "../src/services/service-cidr.ts";
import { openResourceStore } from "@triarch/api-storage";

const resource = findResource("apps", "v1", "deployments") as ResourceInfo;
const labels = { app: "a" };
const template = { metadata: { labels }, spec: { containers: [{ name: "c", image: "i" }] } };
const deployment = (): MutableObject => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "d", namespace: "default" },
  spec: { replicas: 1, selector: { matchLabels: { ...labels } }, template: structuredClone(template) },
});

const request: WriteRequest = {
  resource,
  namespace: "default",
  user: { name: "u", uid: "", groups: [] },
  subresource: "",
  fieldManager: "test",
  dryRun: false,
  warnings: [],
};

t.test(
  "a generation counts what admission changed, a status that it writes is not the client's to write",
  async (t) => {
    const store = openResourceStore({ store: memoryStore({ clock: systemClock }) }, { platform: systemPlatform });
    t.teardown(() => store.close());
    const [clock, rng] = [systemClock, seededRng(1)];
    const newUid = (): string => "u1";
    const cidrs = parseServiceCidrs("10.96.0.0/24");
    const services = serviceAllocator(clusterIps({ store, cidrs, clock, rng, newUid }), nodePorts({ store, rng }));
    const scaler: AdmissionPlugin = {
      name: "Scaler",
      admitUpdate: (_, next) => {
        childOf(next, "spec")["replicas"] = 3;
        childOf(next, "status")["replicas"] = 9;
      },
    };
    const webhooks = webhookClient(systemPlatform, { store, rng });
    t.teardown(() => webhooks.close());
    const registry: Registry = {
      platform: systemPlatform,
      store,
      clock,
      rng,
      newUid,
      services,
      admission: admissionChain([scaler]),
      customResources: customResourceLookup(systemPlatform, store),
      conversions: conversions(systemPlatform, { client: webhooks, newUid }),
    };
    await createObject(registry, { ...request, object: deployment() });
    const { object } = await updateObject(registry, {
      ...request,
      name: "d",
      target: "main",
      createIfAbsent: false,
      produce: deployment,
    });
    t.match(object, { metadata: { generation: 2 }, spec: { replicas: 3 } });
    t.notOk(objectAt(object, "status")?.["replicas"]);
  },
);
