import t from "tap";
import { nodeAddress } from "../src/kubelet/kubelet-access.ts";

t.test("a kubelet is reached at its own address, whatever type its cloud gives it", (t) => {
  const addresses = [
    { type: "InternalIP", address: "192.0.2.1" },
    { type: "ExternalIP", address: "198.51.100.1" },
  ];
  const withProvided = (address: string) => ({
    metadata: { annotations: { "alpha.kubernetes.io/provided-node-ip": address } },
    status: { addresses },
  });
  t.equal(nodeAddress(withProvided("198.51.100.1")), "198.51.100.1");
  t.equal(nodeAddress(withProvided("203.0.113.1")), "192.0.2.1", "the annotation alone chooses no address");
  t.end();
});
