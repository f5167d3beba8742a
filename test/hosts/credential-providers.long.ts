// A server pulls from a registry on loopback. Only a credential plugin has the password, and gives it for a pod's token.
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import t from "tap";
import { LightLab } from "@triarch/lab";
import { dockerClient, ensureLocalImage, hasCommand, localImage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { installPlugin, respond } from "../../apps/kubelet/test/support/credential-plugin.ts";
import { startProgram } from "../support/command.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { addHost } from "./light-host.ts";
import { patienceMs } from "./test-host.ts";

const timeout = 600_000;
const needsRegistry = hasCommand("docker-registry", { platform }).then(
  (isPresent) => !isPresent && "there is no docker-registry",
);
const skip = await needs(needsKubectl(), needsContainers(), needsRegistry);
const credentials = { username: "reader", password: "pass:word-for-builder" };
const passwordBcrypt = "$2b$04$nlxONiP.Z.ItN7wB//6Efu3WlRryrphOO0xznbZJWV6EdCXlgr9ju";

t.setTimeout(timeout);
t.test("a credential provider", { timeout, skip }, async (t) => {
  const folder = t.testdir({ users: `${credentials.username}:${passwordBcrypt}\n` });
  await using resources = new AsyncDisposableStack();
  const settings = {
    version: "0.1",
    storage: { filesystem: { rootdirectory: folder } },
    http: { addr: "127.0.0.1:0" },
    auth: { htpasswd: { realm: "test", path: join(folder, "users") } },
  };
  await writeFile(join(folder, "registry.yml"), JSON.stringify(settings));
  const registry = startProgram("docker-registry", ["serve", join(folder, "registry.yml")]);
  resources.defer(() => registry.signal("SIGKILL"));
  const listening = /listening on (127\.0\.0\.1:\d+)/;
  await registry.waitForOutput(listening, patienceMs);
  const address = listening.exec(registry.output())?.[1] ?? "";

  const docker = dockerClient();
  const [repo, image] = [`${address}/team/app`, `${address}/team/app:1`];
  await ensureLocalImage(docker);
  await docker.getImage(localImage).tag({ repo, tag: "1" });
  resources.defer(() => docker.getImage(image).remove());
  await text(await docker.getImage(image).push({ authconfig: { ...credentials, serveraddress: address } }));

  // It fails for one role, after printing the password to both of its outputs.
  const leak = `tail -n 1 requests | grep -q broken && { echo '${credentials.password}' | tee /dev/stderr; exit 7; }`;
  const script = `${leak}\n${respond({ cacheKeyType: "Registry", auth: { [address]: credentials } })}`;
  const tokenAttributes = {
    serviceAccountTokenAudience: "registry",
    cacheType: "ServiceAccount",
    requireServiceAccount: true,
    requiredServiceAccountAnnotationKeys: ["example.test/role"],
  };
  const plugin = await installPlugin(folder, script, { matchImages: [`${address}/team`], tokenAttributes });

  const lab = resources.use(await LightLab.create());
  const s1 = await addHost(lab, "s1", "192.0.2.11");
  const flags = ["server", "--cluster-init", "--worker", "--resolv-conf=/dev/null", "--log-level=debug"];
  flags.push("--image-credential-provider-config", plugin.config);
  t.match(await s1.try(...flags), { exitCode: 2, stderr: /need each other/ });
  await s1.start(...flags, "--image-credential-provider-bin-dir", plugin.binDir);

  const rules = [{ verbs: ["request-serviceaccounts-token-audience"], apiGroups: [""], resources: ["registry"] }];
  const role = {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "ClusterRole",
    metadata: { name: "audience" },
    rules,
  };
  await writeFile(join(folder, "role.json"), JSON.stringify(role));
  await s1.kubectl("create", "-f", join(folder, "role.json"));
  await s1.kubectl("create", "clusterrolebinding", "audience", "--clusterrole=audience", "--group=system:nodes");
  for (const account of ["builder", "broken"]) {
    await s1.kubectl("create", "serviceaccount", account);
    await s1.kubectl("annotate", "serviceaccount", account, `example.test/role=${account}`);
  }
  const run = (name: string, serviceAccountName: string) => {
    const overrides = `--overrides=${JSON.stringify({ spec: { serviceAccountName } })}`;
    const options = [`--image=${image}`, "--image-pull-policy=Always", overrides, "--command", "--", "sleep", "1000"];
    return until(`the creation of pod ${name}`, patienceMs, () => s1.kubectl("run", name, ...options));
  };
  const eventsOnceFailed = (name: string) =>
    until(`the pull of pod ${name} fails`, patienceMs, async () => {
      const events = await s1.kubectl("get", "events", `--field-selector=involvedObject.name=${name}`);
      return events.includes("no basic auth credentials") ? events : undefined;
    });

  for (const name of ["first", "second"]) {
    await run(name, "builder");
    await s1.kubectl("wait", "--for=condition=Ready", `pod/${name}`, "--timeout=100s");
  }
  await run("unannotated", "default");
  await eventsOnceFailed("unannotated");
  const requests = await plugin.requests();
  t.equal(requests.length, 1, "pods of one service account share a response, and another does not get it");
  t.has(requests, [{ image: repo, serviceAccountAnnotations: { "example.test/role": "builder" } }]);

  const token = requests[0]?.serviceAccountToken ?? "";
  const review = {
    apiVersion: "authentication.k8s.io/v1",
    kind: "TokenReview",
    spec: { token, audiences: ["registry"] },
  };
  await writeFile(join(folder, "review.json"), JSON.stringify(review));
  const user = await s1.kubectl("create", "-f", join(folder, "review.json"), "-o", "jsonpath={.status.user}");
  t.has(JSON.parse(user), {
    username: "system:serviceaccount:default:builder",
    extra: { "authentication.kubernetes.io/pod-name": ["first"] },
  });

  await run("failing", "broken");
  t.match(await eventsOnceFailed("failing"), 'credential provider "plugin": it exited with code 7');
  const logs = join(s1.dataDir, "logs");
  const shown = [
    await s1.kubectl("get", "events,pods", "-o", "json"),
    ...(await Promise.all((await readdir(logs)).map((name) => readFile(join(logs, name), "utf8")))),
  ].join("\n");
  t.match(shown, "starting the kubelet");
  t.strictSame([shown.includes(credentials.password), shown.includes(token)], [false, false], "nothing shows a secret");
});
