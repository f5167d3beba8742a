// Pulls from a real registry, image collection and eviction. Docker does the pulling, so the registry listens on the
// loopback interface of the engine's network namespace.
import { spawn } from "node:child_process";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { hashSync } from "bcryptjs";
import t from "tap";
import type { Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { dockerClient, hasCommand, localImage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { deriveImage, idle, mainStatus, podsOn } from "../support/pods.ts";
import { removeContainers } from "../support/session.ts";
import { startTestNode } from "../support/test-node.ts";

const docker = dockerClient();
const node = await startTestNode("docker", "10.99.7.0/24", ["--housekeeping-interval=500ms"]);
const pods = podsOn(node);
const images: string[] = [];
t.teardown(async () => {
  await node.close();
  await removeContainers(node.clusterId);
  for (const image of images)
    await docker
      .getImage(image)
      .remove()
      .catch(() => undefined);
});

const credentials = { username: "reader", password: "pass:word" };
const skip = (await hasCommand("docker-registry", { platform })) ? false : "needs the Debian package docker-registry";
const exists = (image: string) =>
  docker
    .getImage(image)
    .inspect()
    .then(
      () => true,
      () => false,
    );

async function startRegistry(): Promise<{ address: string; stop: () => void }> {
  const folder = await mkdtemp(join(tmpdir(), "registry-"));
  await writeFile(join(folder, "users"), `${credentials.username}:${hashSync(credentials.password, 4)}\n`);
  const config = {
    version: "0.1",
    storage: { filesystem: { rootdirectory: folder } },
    http: { addr: "127.0.0.1:0" },
    auth: { htpasswd: { realm: "test", path: join(folder, "users") } },
  };
  await writeFile(join(folder, "config.yml"), JSON.stringify(config));
  const enginePid = (await readFile("/var/run/docker.pid", "utf8")).trim();
  const args = [`--net=/proc/${enginePid}/ns/net`, "docker-registry", "serve", join(folder, "config.yml")];
  const child = spawn("nsenter", args, { stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  child.stderr.on("data", (chunk: Buffer) => (log += chunk.toString()));
  const address = await waitFor(() => /listening on (127\.0\.0\.1:\d+)/.exec(log)?.[1], {
    what: "the registry listens",
  });
  return { address, stop: () => void child.kill() };
}

t.test("private images", { skip }, async (t) => {
  const { address, stop } = await startRegistry();
  t.teardown(stop);
  for (const name of ["pulled", "own"]) {
    const image = await deriveImage(`${address}/team/${name}`, `ENV NAME=${name}`);
    images.push(image);
    await text(await docker.getImage(image).push({ authconfig: { ...credentials, serveraddress: address } }));
  }
  const [pulled = "", own = ""] = images;
  await docker.getImage(pulled).remove();
  const denied = await pods.blocked("denied", "true", { image: own, imagePullPolicy: "Always" });
  t.match(
    denied,
    { reason: /ErrImagePull|ImagePullBackOff/, message: /no basic auth credentials/ },
    "a local copy hides no failure",
  );

  const auth = Buffer.from(`${credentials.username}:${credentials.password}`).toString("base64");
  const stringData = { ".dockerconfigjson": JSON.stringify({ auths: { [`https://${address}`]: { auth } } }) };
  await pods.object(resourceRefs.secrets, "registry", { type: "kubernetes.io/dockerconfigjson", stringData });
  const spec = { imagePullSecrets: [{ name: "absent" }, { name: "registry" }] };
  t.equal(await pods.output("pulled", "echo $NAME", { image: pulled }, spec), "pulled");
  t.equal(await pods.output("own", "echo $NAME", { image: own, imagePullPolicy: "Always" }, spec), "own");
  t.match(await pods.event("pulled", "FailedToRetrieveImagePullSecret"), '"absent"');
  t.match(await pods.blocked("missing", "true", { image: `${address}/team/none:1` }, spec), {
    message: /not found|unknown/,
  });
  t.match(await pods.blocked("invalid", "true", { image: "../containers/json?" }), { reason: "InvalidImageName" });
  for (const name of ["denied", "pulled", "own", "missing", "invalid"]) {
    await node.client.delete(resourceRefs.pods, { namespace: "default", name });
  }
});

t.test("storage limits evict their pod", async (t) => {
  const fill = (path: string) => `head -c 3000000 /dev/zero > ${path}; ${idle}`;
  const volumes = [{ name: "work", emptyDir: { sizeLimit: "1Mi" } }];
  await pods.create("volume", fill("/work/f"), { volumeMounts: [{ name: "work", mountPath: "/work" }] }, { volumes });
  await pods.create("layer", fill("/f"), { resources: { limits: { "ephemeral-storage": "1Mi" } } });
  t.match((await pods.finished("volume")).status, { reason: "Evicted", message: 'EmptyDir volume "work" exceeds' });
  t.match((await pods.finished("layer")).status, {
    reason: "Evicted",
    message: "exceeded its local ephemeral storage",
  });
});

t.test("disk pressure collects pulled images, evicts and rejects pods, and spares critical ones", async (t) => {
  await pods.start("ordinary", idle);
  await pods.start("critical", idle, {}, { priorityClassName: "system-node-critical" });
  await node.stopKubelet();
  await node.startKubelet(["--eviction-hard=imagefs.available<100%"]);
  const { status } = await pods.finished("ordinary");
  t.match(status, { phase: "Failed", reason: "Evicted", message: "low on resource: ephemeral-storage" });
  t.match(
    status?.conditions?.find(({ type }) => type === "DisruptionTarget"),
    { reason: "TerminationByKubelet" },
  );
  const { conditions } = (await node.client.get<Node>(resourceRefs.nodes, { name: node.name })).status ?? {};
  t.equal(conditions?.find(({ type }) => type === "DiskPressure")?.status, "True");
  await pods.create("late", idle);
  t.match((await pods.finished("late")).status?.message, "The node had condition: [DiskPressure]");
  t.ok(mainStatus(await pods.where("critical", mainStatus))?.state?.running);
  const [pulled, own = localImage] = images;
  if (pulled !== undefined)
    await waitFor(async () => ((await exists(pulled)) ? undefined : true), { what: "the pulled image is removed" });
  t.ok(await exists(own), "an image that the machine already had stays");
});
