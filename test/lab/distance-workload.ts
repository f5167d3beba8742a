// Connections that stay open between the sites: from each node's pod to every node's Service, and watches of the API.
import { localImage } from "@triarch/machine";
import { patienceMs } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { dataDir, type LabHost } from "./lab-host.ts";
import { apply } from "./web-pod.ts";

/** The `kubernetes` Service spreads them over the servers. */
const watchesPerHost = 4;
const watchPath = "/api/v1/namespaces/kube-node-lease/configmaps?watch=1&allowWatchBookmarks=1&timeoutSeconds=86400";
/** It sends a line every second, and appends what returns to a file. It ends with its connection, and is not repeated. */
const talk = "(while echo line; do sleep 1; done) | nc $0 7007 >/talks/$0; touch /talks/$0.ended";

export class OpenConnections {
  readonly #hosts: readonly LabHost[];

  private constructor(hosts: readonly LabHost[]) {
    this.#hosts = hosts;
  }

  static async start(hosts: readonly [LabHost, ...LabHost[]]): Promise<OpenConnections> {
    const [first] = hosts;
    await apply(first, hosts.map(({ name }) => echoManifest(name)).join("---"));
    await first.kubectl("wait", "--for=condition=Ready", "pods", "-l", "echo", "--timeout=180s");
    await Promise.all(hosts.flatMap((host) => [startWatches(host), ...hosts.map((to) => startTalk(host, to))]));
    return new OpenConnections(hosts);
  }

  /** By connection: how many lines have returned. One that has ended is left out. */
  async lines(): Promise<Record<string, number>> {
    const script = "cd /talks; for file in echo-*; do [ -e ${file%.ended}.ended ] || wc -l $file; done";
    const ofHost = async (host: LabHost): Promise<[string, number][]> => {
      const output = await host.kubectl("exec", `echo-${host.name}`, "--", "sh", "-c", script);
      return [...output.matchAll(/(\d+) (\S+)/g)].map(([, count, to]) => [`${host.name} to ${to}`, Number(count)]);
    };
    return Object.fromEntries((await Promise.all(this.#hosts.map(ofHost))).flat());
  }

  async endedWatches(): Promise<string[]> {
    const script = `for i in $(seq ${watchesPerHost}); do systemctl -q is-active watch-$i || echo $(hostname)-$i; done`;
    const outputs = await Promise.all(this.#hosts.map((host) => host.run(script)));
    return outputs.flatMap((output) => output.split("\n")).filter(Boolean);
  }
}

async function startTalk(from: LabHost, to: LabHost): Promise<void> {
  const inPod = (script: string) => from.kubectl("exec", `echo-${from.name}`, "--", "sh", "-c", script);
  const service = `echo-${to.name}`;
  await until(`${service} from ${from.name}`, patienceMs, () =>
    inPod(`nc -w 2 ${service} 7007 </dev/null && echo open`),
  );
  await inPod(`setsid sh -c '${talk}' ${service} </dev/null >/dev/null 2>&1 &`);
}

async function startWatches(host: LabHost): Promise<void> {
  const ip = await host.kubectl("get", "service", "kubernetes", "-o", "jsonpath={.spec.clusterIP}");
  const watch = `/opt/bin/kubectl --kubeconfig ${dataDir}/kubeconfig --server https://${ip} get --raw '${watchPath}'`;
  await host.run(`for i in $(seq ${watchesPerHost}); do systemd-run --unit watch-$i ${watch}; done`);
}

function echoManifest(node: string): string {
  return `
apiVersion: v1
kind: Pod
metadata: {name: echo-${node}, labels: {echo: ${node}}}
spec:
  nodeName: ${node}
  terminationGracePeriodSeconds: 1
  volumes: [{name: talks, emptyDir: {}}]
  containers:
    - name: echo
      image: ${localImage}
      command: [nc, -ll, -p, "7007", -e, cat]
      volumeMounts: [{name: talks, mountPath: /talks}]
---
apiVersion: v1
kind: Service
metadata: {name: echo-${node}}
spec: {selector: {echo: ${node}}, ports: [{port: 7007}]}
`;
}
