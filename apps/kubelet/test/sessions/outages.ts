// The API, the kubelet and the runtime fail in turn.
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { existsSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { decodeProtobuf, inEnvelope } from "@triarch/api";
import type { Node, Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { localImage, unmountBelow } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { socketClient } from "@triarch/grpc";
import { podsMethods } from "../../src/server/pods-api.ts";
import { idle, mainStatus, namespace, podsOn } from "../support/pods.ts";
import { removeContainers } from "../support/session.ts";
import { connectRuntime } from "../support/session-runtime.ts";
import { criEndpoint, isReady, podGone, sessionRuntime, startTestNode } from "../support/test-node.ts";

const manifests = await mkdtemp(join(tmpdir(), "manifests-"));
const node = await startTestNode(sessionRuntime, "10.99.7.0/24", [`--pod-manifest-path=${manifests}`]);
const { client } = node;
const pods = podsOn(node);
t.teardown(() => node.close());

const runningId = (name: string, other?: string) =>
  waitFor(async () => (await pods.containers(name)).find(({ id }) => id !== other)?.id, {
    what: `a container of ${name}`,
  });

t.test("without the API, a restarted kubelet restarts containers and runs static pods", async (t) => {
  await pods.object(resourceRefs.secrets, "password", { stringData: { value: "hidden" } });
  await pods.start(
    "web",
    `echo $PASSWORD $(cat /secret/value); ${idle}`,
    {
      env: [{ name: "PASSWORD", valueFrom: { secretKeyRef: { name: "password", key: "value" } } }],
      volumeMounts: [{ name: "secret", mountPath: "/secret" }],
    },
    { volumes: [{ name: "secret", secret: { secretName: "password" } }] },
  );
  const first = await runningId("web");
  await node.stopApiServer();
  await node.stopKubelet("SIGKILL");
  await using runtime = await connectRuntime(node.clusterId);
  await runtime.stopContainer(first, 0);
  const manifest = `apiVersion: v1
kind: Pod
metadata: { name: static }
spec:
  hostNetwork: true
  terminationGracePeriodSeconds: 1
  containers: [{ name: main, image: "${localImage}", command: [sh, -c, "echo static; ${idle}"] }]
`;
  await writeFile(join(manifests, "static.yaml"), `\uFEFF${manifest.replaceAll("\n", "\r\n")}`, "utf16le");
  node.spawnKubelet();
  await runningId("web", first);
  t.equal(await pods.logged("web", "hidden"), "hidden hidden\n");
  await runningId("static-node-1");

  await node.startApiServer();
  await pods.where("web", (pod) => isReady(pod) && mainStatus(pod)?.restartCount === 1);
  const mirror = await pods.where("static-node-1", isReady);
  t.equal(await pods.logged("static-node-1", "static"), "static\n");
  await client.delete(resourceRefs.pods, { namespace, name: "static-node-1" });
  const again = await pods.where("static-node-1", (pod) => pod.metadata?.uid !== mirror.metadata?.uid && isReady(pod));
  t.equal(mainStatus(again)?.containerID, mainStatus(mirror)?.containerID, "deleting the mirror does not stop the pod");
  await rm(join(manifests, "static.yaml"));
  await podGone(client, "static-node-1");
});

t.test("without the API, the Pods API reports that a pod is no longer ready", async (t) => {
  const readinessProbe = {
    exec: { command: ["test", "!", "-e", "/work/stop"] },
    periodSeconds: 1,
    failureThreshold: 1,
  };
  const container = { readinessProbe, volumeMounts: [{ name: "work", mountPath: "/work" }] };
  const { metadata } = await pods.start("probed", idle, container, { volumes: [{ name: "work", emptyDir: {} }] });
  const local = socketClient(join(node.dataDir, "kubelet/pods-api/pods-api.sock"));
  t.teardown(() => local.close());
  const events = local.stream(podsMethods.watch, {}, { timeoutMs: 60_000 });
  const eventWhere = async (holds: (type: number, pod: Pod) => boolean): Promise<void> => {
    for (let next = await events.next(); next.done !== true; next = await events.next()) {
      const pod: Pod = decodeProtobuf(inEnvelope("v1", "Pod", next.value.pod)).object;
      if (pod.metadata?.name === "probed" && holds(next.value.type, pod)) return;
    }
    throw new Error("the watch has ended");
  };
  await eventWhere((type, pod) => type === 1 && isReady(pod));
  await node.stopApiServer();
  await writeFile(join(node.dataDir, "pods", metadata?.uid ?? "", "volumes/work/stop"), "");
  await t.resolves(eventWhere((type, pod) => type === 2 && !isReady(pod)));
  await node.startApiServer();
  await client.delete(resourceRefs.pods, { namespace, name: "probed" });
  await t.resolves(eventWhere((type) => type === 3));
  await events.return(undefined);
});

t.test("after all containers were removed, counts continue and nothing runs twice", async (t) => {
  await pods.start("once", idle, {}, { restartPolicy: "Never" });
  await node.stopKubelet();
  await removeContainers(node.clusterId);
  await unmountBelow(node.dataDir, { platform });
  const orphan = join(node.dataDir, "pods/orphan");
  await mkdir(orphan);
  await node.startKubelet();
  t.match(mainStatus(await pods.finished("once"))?.state?.terminated, {
    exitCode: 137,
    reason: "ContainerStatusUnknown",
  });
  t.same(await pods.containers("once", true), []);
  await pods.where("web", (pod) => isReady(pod) && mainStatus(pod)?.restartCount === 2);
  await waitFor(() => (existsSync(orphan) ? undefined : true), { what: "the orphaned directory is removed" });
});

t.test("a hung engine makes the node NotReady until it responds again", async (t) => {
  let hung = false;
  const callers = new Set<Socket>();
  const socket = join(manifests, "engine.sock");
  const engine = (criEndpoint ?? process.env["DOCKER_HOST"])?.replace("unix://", "") ?? "/var/run/docker.sock";
  const relay = createServer({ allowHalfOpen: true }, (caller) => {
    const upstream = connect(engine).unref();
    upstream.on("error", () => caller.destroy()).pipe(caller);
    caller.on("error", () => upstream.destroy()).unref();
    // Connections are reused, so requests are dropped on the open ones too.
    caller.on("data", (chunk: Buffer) => hung || upstream.write(chunk)).on("end", () => upstream.end());
    callers.add(caller);
  });
  await once(relay.listen(socket).unref(), "listening");
  await node.stopKubelet();
  const endpoint = criEndpoint === undefined ? [] : [`--container-runtime-endpoint=unix://${socket}`];
  await node.startKubelet(["--runtime-request-timeout=3s", "--status-period=0.5", ...endpoint], {
    DOCKER_HOST: `unix://${socket}`,
  });
  const ready = (status: string) =>
    waitFor(
      async () => {
        const conditions = (await client.get<Node>(resourceRefs.nodes, { name: node.name })).status?.conditions;
        return conditions?.find((condition) => condition.type === "Ready" && condition.status === status);
      },
      { what: `Ready is ${status}` },
    );
  hung = true;
  t.match((await ready("False")).message, /(Docker|engine.sock) did not respond to "version" within 3 s/i);
  hung = false;
  // An HTTP/2 connection does not survive the loss of bytes, so the runtime comes back as after a restart.
  if (criEndpoint !== undefined) for (const caller of callers) caller.destroy();
  t.equal((await ready("True")).reason, "KubeletReady");
});
