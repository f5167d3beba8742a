import t from "tap";
import { cloudTaintKey, hostAddresses, providedIpAnnotation, type Node } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { cloudAddresses, registrationProblem, withCloudTaint } from "../src/node/cloud-provider.ts";
import { machineFacts, nodeStatus, type NodeStatusInput } from "../src/node/node-status.ts";

const external = { cloudProvider: "external" } as const;
const addresses = [
  { type: "InternalIP", address: "10.0.0.5" },
  { type: "ExternalIP", address: "192.0.2.5" },
];
const nodeWith = (providedIp: string): Node => ({
  metadata: { annotations: { [providedIpAnnotation]: providedIp } },
  status: { addresses },
});

t.test("the kubelet replaces the cloud's addresses only when its own has changed", async (t) => {
  t.equal(cloudAddresses(nodeWith("10.0.0.5"), { ...external, nodeIp: "10.0.0.5" }), addresses);
  t.equal(cloudAddresses(nodeWith("10.0.0.6"), { ...external, nodeIp: "10.0.0.6" }), addresses);
  t.equal(cloudAddresses({ status: { addresses } }, { ...external, nodeIp: "10.0.0.5" }), addresses);
  t.equal(cloudAddresses(nodeWith("10.0.0.5"), { ...external, nodeIp: "10.0.0.6" }), undefined);
  t.equal(cloudAddresses(nodeWith("10.0.0.5"), { nodeIp: "10.0.0.5" }), undefined);
});

t.test("other hosts use the kubelet's address, of whatever type, if the Node lists it", async (t) => {
  t.strictSame(hostAddresses(nodeWith("192.0.2.5")), ["192.0.2.5", "10.0.0.5"]);
  t.strictSame(hostAddresses(nodeWith("192.0.2.6")), ["10.0.0.5"]);
});

t.test("the taint is given once, and what a registered Node cannot get is reported", async (t) => {
  t.equal(withCloudTaint([{ key: cloudTaintKey, effect: "NoSchedule" }], external).length, 1);
  t.match(registrationProblem({ spec: { providerID: "a" } }, { providerId: "b" }), /is b, but the Node has a/);
  t.match(registrationProblem({}, external), /only tainted Nodes/);
  t.equal(registrationProblem({ spec: { providerID: "a" } }, { ...external, providerId: "a" }), undefined);
  t.equal(registrationProblem({ spec: { taints: withCloudTaint([], external) } }, external), undefined);
});

t.test("systemUUID is the firmware's, or else the machine id", async (t) => {
  const systemUuid = async (content: Readonly<Record<string, string>>) => {
    const readFile = async (path: string) => content[path] ?? Promise.reject(new Error("ENOENT"));
    const files = { ...systemPlatform.files, readFile } as unknown as typeof systemPlatform.files;
    const facts = await machineFacts({ ...systemPlatform, files }, import.meta.dirname);
    return nodeStatus({ facts, allocatable: facts, pressure: {}, nowMs: 0 } as unknown as NodeStatusInput).nodeInfo
      ?.systemUUID;
  };
  t.equal(await systemUuid({ "/etc/machine-id": "m\n", "/sys/class/dmi/id/product_uuid": "4c4c-01\n" }), "4c4c-01");
  t.equal(await systemUuid({ "/etc/machine-id": "m\n" }), "m");
});
