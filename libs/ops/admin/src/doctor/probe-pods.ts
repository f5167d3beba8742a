// The pods of `triarch doctor --cluster`. They report in their termination message, so no kubelet port is needed.
import type { Pod } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { downloadBytes, downloadPath } from "@triarch/host";
import { hostPort } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { podPort, type PlannedProbe } from "./cluster-plan.ts";

export interface PodOptions {
  readonly client: KubeClient;
  readonly namespace: string;
  /** It needs busybox's sh, httpd, nc, wget and nslookup. */
  readonly image: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export interface PodReport {
  readonly passed: readonly boolean[];
  readonly resolvesNames: boolean;
  readonly reachesApi: boolean;
  readonly nowMs: number;
}

const pollIntervalMs = 500;
const removalTimeoutMs = 10_000;

export const serverScript = `head -c ${downloadBytes} /dev/zero >/tmp${downloadPath}; exec httpd -f -p ${podPort} -h /tmp`;

/** Each probe is tried three times, because the route to a new pod's node may be seconds old. */
export function clientScript(probes: readonly PlannedProbe[], clusterDomain: string): string {
  const commandOf = ({ kind, host, port }: PlannedProbe): string =>
    kind === "connect" ? `connect ${host} ${port}` : `download ${hostPort(host, port)}`;
  return `connect() { nc -w 2 "$1" "$2" -e true; }
download() { timeout 4 wget -Y off -qO /dev/null "http://$1${downloadPath}"; }
try() {
  name=$1; shift
  for attempt in 1 2 3; do "$@" >/dev/null 2>&1 && echo "ok $name" >>/tmp/report && return; sleep 1; done
}
echo "time $(date +%s)" >/tmp/report
try dns timeout 4 nslookup -type=a kubernetes.default.svc.${clusterDomain}. &
try api connect "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" &
${probes.map((probe, i) => `try ${i} ${commandOf(probe)} &`).join("\n")}
wait
cat /tmp/report >/dev/termination-log`;
}

/** @returns undefined if the script has not finished */
export function parseReport(pod: Pod | undefined, probeCount: number): PodReport | undefined {
  const message = pod?.status?.containerStatuses?.[0]?.state?.terminated?.message ?? "";
  const seconds = /^time (\d+)$/m.exec(message)?.[1];
  if (seconds === undefined) return undefined;
  const lines = new Set(message.split("\n"));
  return {
    passed: Array.from({ length: probeCount }, (_, i) => lines.has(`ok ${i}`)),
    resolvesNames: lines.has("ok dns"),
    reachesApi: lines.has("ok api"),
    nowMs: Number(seconds) * 1000,
  };
}

/** Runs one script on each node. @returns the pods by node, when all are done or the time is up */
export async function runPods(
  platform: Platform,
  options: PodOptions,
  role: "server" | "client",
  scripts: ReadonlyMap<string, string>,
): Promise<ReadonlyMap<string, Pod>> {
  const { client, namespace, timeoutMs, signal } = options;
  for (const [i, [nodeName, script]] of [...scripts].entries())
    await client.create<Pod>(resourceRefs.pods, podOf(options, { name: `${role}-${i}`, role, nodeName, script }));
  const isDone = ({ status }: Pod): boolean =>
    ["Succeeded", "Failed"].includes(status?.phase ?? "") || (role === "server" && status?.phase === "Running");
  const deadlineMs = platform.clock.monotonicMs() + timeoutMs;
  for (;;) {
    const { items } = await client.list<Pod>(resourceRefs.pods, { namespace, labelSelector: `role=${role}` });
    if (items.every(isDone) || platform.clock.monotonicMs() > deadlineMs)
      return new Map(items.map((pod) => [pod.spec?.nodeName ?? "", pod]));
    await platform.timers.sleep(pollIntervalMs);
    signal.throwIfAborted();
  }
}

/** `kubectl drain` fails on a node that still has one. Those of a node that does not respond are left to their namespace. */
export async function removePods(platform: Platform, { client, namespace }: PodOptions): Promise<void> {
  const list = async (): Promise<readonly Pod[]> => (await client.list<Pod>(resourceRefs.pods, { namespace })).items;
  for (const { metadata } of await list())
    await client.delete(resourceRefs.pods, { namespace, name: metadata?.name ?? "" });
  const deadlineMs = platform.clock.monotonicMs() + removalTimeoutMs;
  while ((await list()).length > 0 && platform.clock.monotonicMs() < deadlineMs)
    await platform.timers.sleep(pollIntervalMs);
}

function podOf(
  { namespace, image, timeoutMs }: PodOptions,
  { name, role, nodeName, script }: Readonly<Record<"name" | "role" | "nodeName" | "script", string>>,
): Pod {
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } };
  const volumeMounts = [{ name: "tmp", mountPath: "/tmp" }];
  return {
    metadata: { namespace, name, labels: { role } },
    spec: {
      nodeName,
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      // Ends the pods of a command that was killed.
      activeDeadlineSeconds: Math.ceil((3 * timeoutMs) / 1000) + 60,
      automountServiceAccountToken: false,
      tolerations: [{ operator: "Exists" }],
      securityContext: { runAsNonRoot: true, runAsUser: 65_534, seccompProfile: { type: "RuntimeDefault" } },
      volumes: [{ name: "tmp", emptyDir: {} }],
      containers: [{ name: "probe", image, command: ["sh", "-c", script], securityContext, volumeMounts }],
    },
  };
}
