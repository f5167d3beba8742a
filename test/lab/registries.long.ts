// The setting private-registry and the images folder, with real registries and engines that know nothing of them.
import { copyFile } from "node:fs/promises";
import t from "tap";
import { needsLab, publicGateway } from "@triarch/lab";
import { withBusyboxArchive } from "@triarch/machine";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";
import { LabRegistry, needsRegistry, registryUser } from "./registry.ts";
import { apply } from "./web-pod.ts";

const timeout = 1_200_000;
const skip = await needs(needsLab(), needsKubectl(), needsRegistry());
const folder = `${dataDir}/agent/images`;
const { username, password } = registryUser;
/** The default from Docker 29 on. */
const containerdStore = '{"features": {"containerd-snapshotter": true}}';
const engineFiles = "find /etc/docker /etc/containerd -type f -exec sha256sum {} + 2>/dev/null || true";

/** The images differ in their configuration, and share their layer. */
function withImage<T>(name: string, use: (archive: string) => Promise<T>): Promise<T> {
  return withBusyboxArchive({ [name]: { Cmd: ["sleep", "86400"], Env: ["PATH=/bin", `NAME=${name}`] } }, use);
}

function shows(pattern: RegExp, read: () => Promise<string>): Promise<boolean> {
  const look = async (): Promise<boolean> => {
    const output = await read();
    if (!pattern.test(output)) throw new Error(output);
    return true;
  };
  return until(String(pattern), 90_000, look, 1_000);
}

t.setTimeout(timeout);
t.test("registries and images on Docker and containerd", { timeout, skip }, async (t) => {
  const hostLab = await HostLab.of(t);
  const { lab } = hostLab;
  const [plain, mutual, unverified, server, agent, newDocker] = await Promise.all([
    LabRegistry.start(lab),
    LabRegistry.start(lab, { port: 5001, tls: "mutual", auth: true }),
    LabRegistry.start(lab, { port: 5002, tls: "server", auth: true }),
    hostLab.addHost("s1", "192.0.2.11"),
    hostLab.addHost("a1", "192.0.2.21", { runtime: "containerd" }),
    hostLab.addHost("a2", "192.0.2.22", { prepare: (disk) => disk.write("/etc/docker/daemon.json", containerdStore) }),
  ]);
  const hosts = [server, agent, newDocker];
  t.match(await newDocker.run("docker info"), "io.containerd.snapshotter");
  const push = (registry: LabRegistry, name: string) => withImage(name, (archive) => registry.push(archive, name));
  const digest = await push(plain, "hub/pinned:1");
  for (const name of ["hub/web:1", "direct:1", "tool:1", "pause:local"]) await push(plain, name);
  for (const name of ["app:1", "app:2"]) await push(mutual, name);
  await push(unverified, "other:1");

  const runPod = (name: string, { name: nodeName }: LabHost, images: readonly string[]) => {
    const containers = images.map((image, index) => ({ name: `c${index}`, image }));
    const spec = { nodeName, containers, terminationGracePeriodSeconds: 0 };
    return apply(
      server,
      JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name: `${name}-${nodeName}` }, spec }),
    );
  };
  const statuses = (name: string, host: LabHost, field: string) =>
    server.kubectl("get", "pod", `${name}-${host.name}`, "-o", `jsonpath={.status.containerStatuses[*].${field}}`);
  const runs = (name: string, host: LabHost) => shows(/^(\{"running\S+ ?)+$/, () => statuses(name, host, "state"));

  for (const name of ["ca.crt", "client.crt", "client.key"] as const)
    await server.machine.disk.write(`/root/registry/${name}`, await mutual.read(name));
  const fileWith = (secret: string): string => `
mirrors:
  docker.io:
    endpoint: ["http://${publicGateway}:5999", "${plain.url}"]
    rewrite: {"^library/(.*)": "hub/$1"}
  "*":
    endpoint: ["${plain.url}"]
configs:
  "${mutual.host}":
    auth: {username: ${username}, password: ${secret}}
    tls: {ca_file: /root/registry/ca.crt, cert_file: client.crt, key_file: client.key}
  "${unverified.host}":
    auth: {auth: ${btoa(`${username}:${password}`)}}
    tls: {insecure_skip_verify: true}
`;
  await server.machine.disk.write("/root/registry/first.yaml", fileWith("outdated"));
  await server.machine.disk.write("/root/registry/second.yaml", fileWith(password));
  for (const host of hosts) {
    for (const name of ["early", "slow", "piped"])
      await withImage(`example.test/${name}:1`, (archive) =>
        copyFile(archive, host.machine.disk.path(`/root/${name}.tar`)),
      );
    await host.run(`mkdir -p ${folder}; gzip </root/early.tar >${folder}/early.tar.gz
      head -c 100000 /root/slow.tar >${folder}/slow.tar`);
  }
  await agent.run("ctr -n k8s.io images ls -q | xargs ctr -n k8s.io images rm --sync");
  const engineFilesBefore = await Promise.all(hosts.map((host) => host.run(engineFiles)));

  await server.run(
    "triarch service install server --cluster-init --worker --private-registry /root/registry/first.yaml",
  );
  const token = (await server.triarch("token", "create", "--role", "agent")).trim();
  const join = `triarch service install agent --join ${server.url} --token ${token} 2>&1`;
  const [joined] = await Promise.all([agent.run(join), newDocker.run(join)]);
  t.notMatch(joined, /sandbox image/);
  const mirrored = [
    `pinned@${digest}`,
    "web:1",
    `${plain.host}/direct:1`,
    "quay.test/tool:1",
    `${unverified.host}/other:1`,
  ];
  for (const host of hosts) {
    await runPod("mirrored", host, mirrored);
    await runPod("private", host, [`${mutual.host}/app:1`]);
  }
  for (const host of hosts) {
    t.ok(await runs("mirrored", host), `${host.name}: digest, fallback, rewrite, plain HTTP, *, no verification, auth`);
    t.match(await statuses("mirrored", host, "imageID"), `pinned@${digest} `, "the status has the registry's digest");
    t.ok(await shows(/401 Unauthorized.*imagePullSecrets/, () => statuses("private", host, "state")), "a remedy");
    const warning = new RegExp(`node ${host.name}: cannot import \\S+slow.tar`);
    t.ok(await shows(warning, async () => (await server.try("status")).stdout), "status names a partial archive");
    await host.run(
      `tail -c +100001 /root/slow.tar >>${folder}/slow.tar; gzip </root/piped.tar | triarch image import -`,
    );
  }
  t.match(await plain.read("log"), "GET /v2/pause/manifests/local?ns=lab.invalid", "the sandbox image is mirrored");
  const downloaders = (await unverified.read("log")).match(/^\S+(?= .*"GET \S+blobs\S+ \S+ 200 \d{6})/gm);
  t.equal(downloaders?.length, 1, "only Docker's containerd store downloads a layer that it has");

  const containers = () => Promise.all(hosts.map((host) => statuses("mirrored", host, "containerID")));
  const containersBefore = await containers();
  await server.run("triarch config set private-registry /root/registry/second.yaml; rm -r /root/registry");
  for (const host of hosts) {
    t.ok(await runs("private", host), `${host.name}: a changed password, with a CA and a client certificate`);
    const listed = () => server.kubectl("get", "node", host.name, "-o", "jsonpath={.status.images}");
    for (const name of ["early:1", "slow:1", "piped:1", "web:1", `pinned@${digest}`])
      t.ok(await shows(new RegExp(name), listed), `the Node lists ${name}`);
  }
  t.same(await containers(), containersBefore, "the change restarted no container");
  t.same(await Promise.all(hosts.map((host) => host.run(engineFiles))), engineFilesBefore, "nor changed an engine");
  t.notMatch((await server.try("status")).stdout, /cannot import|private-registry/);

  await server.run(`mkdir /root/shown; cd /root/shown; triarch snapshot save plain.db; triarch config get >settings
    triarch support-bundle; tar -xf *.tar.gz`);
  for (const host of hosts) {
    await host.run("mkdir -p /root/shown; ps axww >/root/shown/ps; journalctl >/root/shown/journal");
    const search = `grep -rlF -D skip -e "$PLAIN" -e "$ENCODED" /root/shown ${dataDir} || true`;
    const found = await host.run(search, { PLAIN: password, ENCODED: btoa(`${username}:${password}`) });
    t.match(`${found}\n`, new RegExp(`^(${dataDir}/pki/.*\n)+$`), `${host.name}: the password is only beside the keys`);
  }

  const current = (await server.triarch("config", "get", "private-registry")).trim();
  const former = `sha256:${(await agent.run(`sha256sum ${dataDir}/pki/private-registry`)).slice(0, 64)}`;
  const requestFile = (identity: string, body: object) =>
    agent.run(
      `cd ${dataDir}/pki; curl -s -o /dev/null -w '%{http_code}' --cacert ca.crt --cert ${identity}.crt \
        --key ${identity}.key --json "$BODY" https://${server.address}:6444/v1/files`,
      { BODY: JSON.stringify(body) },
    );
  t.equal(await requestFile("a1-kubelet", { digest: current }), "200", "an agent gets the file");
  t.equal(await requestFile("a1-kubelet", { digest: former }), "403", "and no other");
  t.equal(await requestFile("a1-kubelet", { digest: current, content: "eA==" }), "403", "and stores none");
  t.equal(await requestFile("a1-proxy", { digest: current }), "403", "another certificate does not get it");
  await server.kubectl("delete", "node", agent.name);
  t.equal(await requestFile("a1-kubelet", { digest: current }), "401", "nor does a removed agent");
  await Promise.all([agent.crash(), newDocker.crash()]);

  await server.kubectl("delete", "pods", "--all", "--force");
  await server.run(`cd /root; triarch snapshot keygen key; triarch snapshot save bundle.age --bundle --key-file key
    triarch service uninstall; triarch down --data-dir ${dataDir} --delete-data
    triarch snapshot restore bundle.age --key-file key --name s1 --advertise-address ${server.address} --data-dir ${dataDir}
    triarch service install server`);
  await runPod("restored", server, [`${mutual.host}/app:2`]);
  t.ok(await runs("restored", server), "a restored cluster pulls, without the original files");
  t.equal((await server.triarch("config", "get", "private-registry")).trim(), current);
});
