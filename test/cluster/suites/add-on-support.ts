// What add-ons expect of a cluster: log files on the node, the kube-dns Service, stub domains and added Service ranges.
import type { Test } from "tap";
import { startDnsServer } from "@triarch/dns";
import { networks } from "@triarch/host-files";
import type { TestCluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

const pod = `
apiVersion: v1
kind: Pod
metadata: {name: shipper, labels: {app: shipper}}
spec:
  terminationGracePeriodSeconds: -1
  containers:
  - name: main
    image: triarch/busybox:local
    command: [sh, -c, "echo marker-line; echo page > /tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
    volumeMounts: [{name: logs, mountPath: /var/log, readOnly: true}]
  volumes: [{name: logs, hostPath: {path: /var/log}}]
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: more}
spec: {cidrs: [10.97.0.0/24]}
---
apiVersion: v1
kind: Service
metadata: {name: shipper}
spec: {selector: {app: shipper}, clusterIP: 10.97.0.7, ports: [{port: 80, targetPort: 8080}]}
`;

export function addOnSupport(t: Test, cluster: TestCluster): void {
  t.test("what add-ons expect", { timeout: 180_000 }, async (t) => {
    const apply = (input: string) => cluster.mustKubectl(["apply", "-f", "-"], { input });
    const inPod = (script: string) => cluster.mustKubectl(["exec", "shipper", "--", "sh", "-c", script]);
    await apply(pod);
    // The next suites count containers.
    t.teardown(async () => {
      await cluster.kubectl(["delete", "--timeout=30s", "pod/shipper", "service/shipper"]);
      await cluster.kubectl(["delete", "--wait=false", "servicecidr/more"]);
      await cluster.kubectl(["-n", "kube-system", "delete", "configmap/kube-dns"]);
    });
    const wait = ["wait", "--for=condition=Ready", "--timeout=60s", "pod/shipper", "servicecidr/more"];
    await cluster.mustKubectl(wait, { timeoutMs: 70_000 });

    t.match(await cluster.get("pod/shipper"), { spec: { terminationGracePeriodSeconds: 1 } });
    for (const files of ["containers/shipper_default_main-*.log", "pods/default_shipper_*/main/0.log"]) {
      t.match(await until(files, 30_000, () => inPod(`grep marker-line /var/log/${files}`)), "marker-line");
    }
    t.equal(await inPod(`echo ${"x".repeat(40_000)} | wc -c`), "40001\n", "a long command");
    t.equal(await until("the added range", 30_000, () => inPod("timeout 2 wget -qO- 10.97.0.7")), "page\n");

    const dns = await until("kube-dns", 30_000, () =>
      cluster.get<{ spec: { clusterIP: string } }>("-n", "kube-system", "service/kube-dns"),
    );
    t.match(await inPod("cat /etc/resolv.conf"), `nameserver ${dns.spec.clusterIP}\n`);
    const host = `${networks.nodePrefix}.1`;
    const stub = await startDnsServer({
      host,
      port: 0,
      resolve: ({ name, type }) =>
        Promise.resolve({ rcode: 0, answers: type === "A" ? [{ type, name, ttl: 0, data: "192.0.2.77" }] : [] }),
      onError: () => undefined,
    });
    t.teardown(() => stub.close());
    const configure = (stubDomains: string) => {
      const metadata = { namespace: "kube-system", name: "kube-dns" };
      return apply(JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { stubDomains } }));
    };
    // No query is sent before the nodes have the stub domain, so none leaves the machine.
    const configured = async (): Promise<true> => {
      for (const worker of ["w1", "w2"]) await cluster.readText(`${worker}/proxy/dns-forwarding.json`);
      return true;
    };
    const lookUp = () => inPod("nslookup -type=a db.corp.test.");
    await configure(JSON.stringify({ "corp.test": [`${host}:${stub.port}`] }));
    await until("the stub domain", 30_000, configured);
    t.match(await lookUp(), "192.0.2.77");
    await configure("{");
    const events = ["-n", "kube-system", "get", "events", "--field-selector=reason=InvalidDNSConfig"];
    t.match(await until("the event", 30_000, async () => (await cluster.mustKubectl(events)) || undefined), "not JSON");
    t.match(await lookUp(), "192.0.2.77", "the last valid configuration stays");
  });
}
