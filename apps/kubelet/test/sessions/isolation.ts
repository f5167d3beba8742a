// A pod gets the confinement that it requests, or does not start.
import { mkdir, mkdtemp, readdir, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { resourceRefs } from "@triarch/client";
import { CommandTimeoutError } from "@triarch/cri";
import { dockerClient } from "@triarch/machine";
import { waitFor } from "@triarch/test-support";
import { idle, imageWithUser, podsOn, shell } from "../support/pods.ts";
import { removeContainers } from "../support/session.ts";
import { connectRuntime } from "../support/session-runtime.ts";
import { sessionRuntime, startTestNode } from "../support/test-node.ts";

const limits = ["--pod-max-pids=100", "--container-log-max-size=16Ki", "--container-log-max-files=3"];
const node = await startTestNode(sessionRuntime, "10.99.7.0/24", limits);
const pods = podsOn(node);
const nonRootImage = await imageWithUser(`triarch/${node.clusterId}`, "1234");
t.teardown(async () => {
  await node.close();
  await removeContainers(node.clusterId);
  if (sessionRuntime === "docker") await dockerClient().getImage(nonRootImage).remove();
});
t.jobs = 3;

const work = { volumes: [{ name: "work", emptyDir: {} }] };
const prepare = (script: string) => ({
  ...work,
  initContainers: [shell("prepare", script, { volumeMounts: [{ name: "work", mountPath: "/work" }] })],
});
const subPath = (path: string) => ({ volumeMounts: [{ name: "work", mountPath: "/data", subPath: path }] });

t.test("a subPath cannot leave its volume", async (t) => {
  const outside = await mkdtemp(join(tmpdir(), "outside-"));
  const waiting = await pods.blocked("escape", "true", subPath("link/new"), prepare(`ln -s ${outside} /work/link`));
  t.match(waiting, { reason: "CreateContainerConfigError", message: /leaves the volume/ });
  t.same(await readdir(outside), []);
});

t.test("a subPath may follow a link inside its volume, and is writable", async (t) => {
  const main = { ...subPath("link/new"), securityContext: { runAsUser: 1000 } };
  const spec = prepare("mkdir /work/real && ln -s real /work/link");
  t.equal(await pods.output("inside", "echo written > /data/f && cat /data/f", main, spec), "written");
});

t.test("a pod has no more processes than pod-max-pids", async (t) => {
  const script = "for i in $(seq 150); do sleep 100 & echo $i; done";
  const output = await pods.output("forks", script);
  t.match(output, /^50$/m);
  t.notMatch(output, /^100$/m);
  t.match(output, "can't fork");
});

t.test("a log is rotated at its size", async (t) => {
  await pods.start("talks", "echo first; while :; do seq 200; sleep 0.1; done");
  const key = sessionRuntime === "docker" ? "its oldest lines are dropped" : "it has an older file";
  const folder = join(node.dataDir, "container-logs/pods");
  await waitFor(
    async () => {
      if (sessionRuntime === "docker") return !(await pods.logs("talks")).includes("first") || undefined;
      return (await readdir(folder, { recursive: true })).find((name) => /_talks_.*0\.log\.2$/.test(name));
    },
    { what: key },
  );
  t.pass(key);
  await node.client.delete(resourceRefs.pods, { namespace: "default", name: "talks" });
});

t.test(
  "a command that times out leaves no zombie",
  { skip: sessionRuntime !== "docker" && "Docker only" },
  async (t) => {
    await pods.start("zombies", idle);
    const [{ id = "" } = {}] = await pods.containers("zombies");
    await using runtime = await connectRuntime(node.clusterId);
    const nested = 'sh -c "sleep 100 | sleep 100; exit 1" || exit 1';
    await t.rejects(runtime.exec(id, ["sh", "-c", nested], 500), CommandTimeoutError);
    t.notMatch((await runtime.exec(id, ["sh", "-c", "cat /proc/[0-9]*/stat"], 30_000)).output, /\) Z /);
  },
);

t.test("users", async (t) => {
  const waiting = await pods.blocked("root", "id", { securityContext: { runAsNonRoot: true } });
  t.match(waiting, { reason: "CreateContainerConfigError", message: /image will run as root/ });
  const main = { image: nonRootImage, securityContext: { runAsNonRoot: true, runAsGroup: 3000 } };
  t.equal(await pods.output("group", "echo $(id -u):$(id -g)", main), "1234:3000");
});

t.test("an unsupported field is named, and nothing runs", async (t) => {
  const volumes = [{ name: "code", gitRepo: { repository: "/none" } }];
  t.match(await pods.blocked("git", "id", {}, { volumes }), { reason: "UnsupportedField" });
  t.match(await pods.event("git", "UnsupportedField"), "spec.volumes[0].gitRepo is not supported");
  t.same(await pods.containers("git", true), []);
});

t.test("Secrets and memory volumes are on tmpfs", async (t) => {
  await pods.object(resourceRefs.secrets, "password", { stringData: { value: "hidden" } });
  const volumes = [
    { name: "secret", secret: { secretName: "password" } },
    { name: "memory", emptyDir: { medium: "Memory", sizeLimit: "1Mi" } },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  const script =
    "stat -f -c %T /secret /memory; cat /secret/value; head -c 2000000 /dev/zero >/memory/f 2>/dev/null || echo ' full'";
  t.equal(await pods.output("memory", script, { volumeMounts }, { volumes }), "tmpfs\ntmpfs\nhidden full");
});

t.test("seccomp profiles", async (t) => {
  const profile = {
    defaultAction: "SCMP_ACT_ALLOW",
    syscalls: [{ names: ["mkdir", "mkdirat"], action: "SCMP_ACT_ERRNO" }],
  };
  await mkdir(join(node.dataDir, "seccomp"));
  await writeFile(join(node.dataDir, "seccomp/no-mkdir.json"), `\uFEFF${JSON.stringify(profile)}\r\n`);
  const using = (type: string, localhostProfile?: string) => ({
    securityContext: { seccompProfile: { type, ...(localhostProfile && { localhostProfile }) } },
  });
  t.match(await pods.output("local", "mkdir /x", using("Localhost", "no-mkdir.json")), "Operation not permitted");
  t.equal(await pods.output("unconfined", "grep Seccomp: /proc/1/status", using("Unconfined")), "Seccomp:\t0");
  t.match(await pods.blocked("no-profile", "true", using("Localhost", "none.json")), {
    message: /cannot load seccomp/,
  });
});

t.test("only a privileged container may mount and sees the host's devices", async (t) => {
  const script = "mount -t tmpfs tmpfs /tmp 2>/dev/null && ls /dev/kmsg || echo denied";
  t.equal(await pods.output("privileged", script, { securityContext: { privileged: true } }), "/dev/kmsg");
  t.equal(await pods.output("unprivileged", script), "denied");
});

t.test("a runtime class selects the runtime", async (t) => {
  await pods.object(resourceRefs.runtimeClasses, "strong", { handler: "not-installed" });
  await pods.create("sandboxed", "true", {}, { runtimeClassName: "strong" });
  t.match(await pods.event("sandboxed", "FailedCreatePodSandBox"), "not-installed");
});

t.test("only safe sysctls are set", async (t) => {
  const setting = (name: string) => ({ securityContext: { sysctls: [{ name, value: "1" }] } });
  t.equal(
    await pods.output("safe", "cat /proc/sys/kernel/shm_rmid_forced", {}, setting("kernel/shm_rmid_forced")),
    "1",
  );
  await pods.create("unsafe", "true", {}, setting("kernel.msgmax"));
  t.match((await pods.finished("unsafe")).status, { phase: "Failed", reason: "SysctlForbidden" });
});
