// The two programs of `triarch envtest`, when they are interrupted or used in ways that envtest's Start and Stop are not.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { Agent, request } from "undici";
import { freePorts } from "@triarch/test-support";
import { createPki } from "../recovery/real-kubernetes.ts";
import { type BackgroundProgram, startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";
import { envtestAssets, scratchFolder } from "./go-suites.ts";

const patienceMs = 120_000;
const timeout = 600_000;

async function setUp(t: Test, flags: readonly string[]) {
  const scratch = await scratchFolder(t);
  const assets = await envtestAssets(scratch, flags);
  await createPki(scratch);
  const ca = await readFile(join(scratch, "ca.crt"), "utf8");
  const [etcdPort, port, otherPort] = await freePorts(3);
  const etcdUrl = `http://127.0.0.1:${etcdPort}`;
  const start = (file: string, args: readonly string[]): BackgroundProgram => {
    const program = startProgram(file, args);
    t.teardown(() => program.signal("SIGKILL"));
    return program;
  };
  const serverFlags = (securePort = port): string[] => [
    ...["--allow-privileged=true", "--authorization-mode=RBAC", "--bind-address=127.0.0.1", `--cert-dir=${scratch}`],
    ...[`--etcd-servers=${etcdUrl}`, `--secure-port=${securePort}`, "--service-account-issuer=https://issuer"],
    `--service-account-signing-key-file=${scratch}/sa.key`,
  ];
  const isUp = async (url = `https://127.0.0.1:${port}/healthz`): Promise<boolean> => {
    const dispatcher = new Agent({ connect: { ca } });
    const response = await request(url, { dispatcher }).catch(() => undefined);
    await response?.body.dump();
    await dispatcher.destroy();
    return response?.statusCode === 200;
  };
  const untilUp = (url?: string) => until("a healthy program", patienceMs, async () => (await isUp(url)) || undefined);
  const etcd = start(join(assets, "etcd"), [`--listen-client-urls=${etcdUrl}`, `--data-dir=${scratch}/data`]);
  await untilUp(`${etcdUrl}/health`);
  return { etcd, apiserver: join(assets, "kube-apiserver"), otherPort, start, serverFlags, isUp, untilUp };
}

t.setTimeout(2 * timeout);
for (const flags of [[], ["--controllers", "--faults"]]) {
  t.test(`triarch envtest ${flags.join(" ")}`, { timeout }, async (t) => {
    const { etcd, apiserver, otherPort, start, serverFlags, isUp, untilUp } = await setUp(t, flags);

    const killed = start(apiserver, serverFlags());
    await untilUp();
    const second = start(apiserver, serverFlags(otherPort));
    t.equal(await second.ended(patienceMs), 1, "a second API server fails");
    t.match(second.output(), /in use by another API server/);
    t.ok(await isUp(), "and the first continues");
    killed.signal("SIGKILL");
    // Its output closes when its children have exited too.
    await killed.ended(patienceMs);

    const suite = start("sh", ["-c", '"$@" & wait', "sh", apiserver, ...serverFlags()]);
    await untilUp();
    suite.signal("SIGKILL");
    await suite.ended(patienceMs);
    t.notOk(await isUp(), "it exits with its suite");

    const orphan = start(apiserver, serverFlags());
    await untilUp();
    etcd.signal("SIGTERM");
    t.equal(await etcd.ended(patienceMs), 0);
    t.equal(await orphan.ended(patienceMs), 1);
    t.match(orphan.output(), /etcd has stopped/);

    const alone = start(apiserver, serverFlags());
    t.equal(await alone.ended(patienceMs), 1);
    t.match(alone.output(), /--etcd-servers: cannot reach/);
  });
}
