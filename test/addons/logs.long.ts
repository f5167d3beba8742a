// rsyslog, configured as docs/guides/add-ons.md says, ships a pod's output from the node's files on each runtime.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import { networks } from "@triarch/host-files";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster, top } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { imageFromBinaries, removeImages } from "./images.ts";

const image = "triarch/rsyslog:local";
const rsyslogd = "/usr/sbin/rsyslogd";
const host = `${networks.nodePrefix}.1`;
const skip =
  (await needs(needsContainers(), needsKubectl())) ||
  (!existsSync(rsyslogd) && "there is no rsyslogd (Debian package rsyslog)");

const manifests = (config: string): string => `
apiVersion: v1
kind: ConfigMap
metadata: {name: rsyslog}
data: {rsyslog.conf: ${JSON.stringify(config)}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: rsyslog}
spec:
  selector: {matchLabels: {app: rsyslog}}
  template:
    metadata: {labels: {app: rsyslog}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: rsyslog
        image: ${image}
        command: [${rsyslogd}, -n, -iNONE, -f, /config/rsyslog.conf]
        volumeMounts: [{name: logs, mountPath: /var/log, readOnly: true}, {name: config, mountPath: /config}]
      volumes: [{name: logs, hostPath: {path: /var/log}}, {name: config, configMap: {name: rsyslog}}]
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: triarch/busybox:local, command: [sh, -c, "echo first-line; sleep 900"]}]
`;

for (const runtime of ["docker", "cri"] as const) {
  await t.test(`rsyslog on ${runtime}`, { skip, timeout: 600_000 }, async (t) => {
    const modules =
      (await runCommand("dpkg", ["--listfiles", "rsyslog"], { platform })).match(/^.*\/(imfile|lm\w+)\.so$/gm) ?? [];
    await imageFromBinaries(image, {
      programs: Object.fromEntries([rsyslogd, ...modules].map((path) => [path, path])),
    });
    const cluster = await TestCluster.create({ runtime, basePort: 22_600, masters: 1, workers: 1 });
    t.teardown(async () => {
      await cluster.destroy();
      await removeImages([image]);
    });
    await cluster.up(["--no-example"]);
    if (runtime === "cri") {
      await runCommand("docker", ["save", "--output", cluster.file("image.tar"), image], { platform });
      await cluster.mustTriarch(["image", "import", cluster.file("image.tar")]);
    }
    let received = "";
    const server = createServer((socket) => {
      socket.on("data", (part) => (received = (received + String(part)).slice(-100_000))).on("error", () => undefined);
    });
    await once(server.listen(0, host), "listening");
    t.teardown(() => void server.close());
    const documented =
      /module\(load="imfile"[^`]+/.exec(await readFile(join(top, "docs/guides/add-ons.md"), "utf8"))?.[0] ?? "";
    const target = `target="${host}" port="${(server.address() as AddressInfo).port}"`;
    const config = documented.replace(/target="\S+" port="\d+"/, target);
    t.match(config, target);
    await cluster.mustKubectl(["apply", "-f", "-"], { input: manifests(config) });
    const shipped = (line: string) => until(line, 120_000, () => Promise.resolve(received.includes(line) || undefined));
    t.ok(await shipped("first-line"));

    const write = (script: string) =>
      cluster.mustKubectl(["exec", "writer", "--", "sh", "-c", `(${script}) > /proc/1/fd/1`]);
    await write(`yes ${"x".repeat(1000)} | head -n 11000`);
    const rotated = ["exec", "daemonset/rsyslog", "--", "sh", "-c", "ls /var/log/pods/default_writer_*/main/0.log.1"];
    await until("a rotation", 60_000, () => cluster.mustKubectl(rotated));
    await write("echo after-rotation");
    t.ok(await shipped("after-rotation"));

    await cluster.mustKubectl(["delete", "pod", "writer"]);
    const list = ["exec", "daemonset/rsyslog", "--", "find", "/var/log"];
    const gone = async () => ((await cluster.mustKubectl(list)).includes("writer") ? undefined : true);
    t.ok(await until("the removal of the pod's files", 60_000, gone));
  });
}
