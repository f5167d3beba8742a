// The kubelet's own pulls into this machine's Docker and containerd, which are older than those of the lab.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import t, { type Test } from "tap";
import { assertDefined } from "@triarch/base";
import type { NodeRuntime } from "@triarch/cri";
import { localImage, privateEndpoint, startContainerd, stopContainerd } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { createCriRuntime, criVersion } from "@triarch/runtime-cri";
import { createDockerRuntime } from "@triarch/runtime-docker";
import { RegistryPuller } from "../../apps/kubelet/src/images/registry-puller.ts";
import { architecture, FakeRegistry } from "../../libs/system/registries/test/support/fake-registry.ts";
import { needsContainers } from "../support/requirements.ts";

const options = { skip: await needsContainers(), timeout: 180_000 };
const folder = await mkdtemp("/tmp/engines-");
const node = { clusterId: "engines", nodeName: "n", stateDir: folder };
t.setTimeout(2 * options.timeout);
t.teardown(() => rm(folder, { recursive: true }));

t.test("Docker", options, (t) => pulls(t, createDockerRuntime({ ...node, pause: { image: localImage } })));

t.test("containerd", options, async (t) => {
  const instance = { rootDir: `${folder}/root`, stateDir: `${folder}/state`, logFile: `${folder}/log`, enter: [] };
  t.teardown(() => stopContainerd(instance, { removeState: true }));
  await startContainerd(instance, criVersion);
  await pulls(t, await createCriRuntime({ ...node, endpoint: privateEndpoint(instance), logDir: folder }));
});

function layerWith(name: string): Buffer {
  writeFileSync(`${folder}/${name}`, randomBytes(500_000));
  return execFileSync("tar", ["-c", "-C", folder, name]);
}

async function pulls(t: Test, runtime: NodeRuntime): Promise<void> {
  t.teardown(() => runtime.close());
  const [mirror, origin] = [await FakeRegistry.start(t), await FakeRegistry.start(t)];
  const store = assertDefined(runtime.imageStore, "the runtime is real");
  const endpoints = [mirror, origin].map(({ host }) => `http://${host}/v2`);
  const registries = { mirrors: [{ host: origin.host, endpoints, rewrites: [] }], configs: [] };
  const puller = new RegistryPuller(systemPlatform, {
    registries,
    runtime,
    store,
    architecture,
    warn: () => undefined,
  });
  const name = `${origin.host}/app`;
  const credentialsFor = async (wanted: string) => (wanted === name ? [{ username: "pod", password: "secret" }] : []);
  const { signal } = new AbortController();
  const pull = (image: string, until = signal) => puller.pull({ image, credentialsFor, signal: until });
  for (const registry of [mirror, origin])
    registry.intercept = ({ headers }, response) => !headers.authorization && response.writeHead(401).end();
  const base = layerWith("base");
  const first = origin.add("1", [base]);
  const ids = await Promise.all([pull(`${name}:1`), pull(`${name}:1`)]);
  t.notOk(
    mirror.requests.some(({ headers }) => headers.authorization),
    "the pod's secret does not go to the mirror",
  );
  t.equal(await runtime.imageId(`${name}:9@${first.digest}`), ids[0]);
  t.same((await store.list()).find(({ id }) => id === ids[0])?.names, [`${name}@${first.digest}`, `${name}:1`]);

  const second = origin.add("1", [base, layerWith("top")]);
  const [, top = ""] = second.layers;
  const content = assertDefined(origin.contents.get(top), "it was added");
  origin.intercept = ({ url }, response) => url?.endsWith(top) && response.end(Buffer.alloc(content.length));
  await t.rejects(pull(`${name}:1`), /does not match its digest/);
  const deleted = new AbortController();
  origin.intercept = ({ url }, response) => url?.endsWith(top) && response.write("x", () => deleted.abort());
  await t.rejects(pull(`${name}:1`, deleted.signal), /abort/);
  t.equal(await runtime.imageId(`${name}:1`), ids[0], "a pull that fails changes no name");
  origin.intercept = () => false;
  t.not(await pull(`${name}:1`), ids[0], "a tag that has moved is followed");
  t.equal(origin.requests.filter(({ url }) => url?.endsWith(first.layers[0] ?? "")).length, 1, "a layer comes once");
  const directory = await mkdtemp(`${folder}/files-`);
  await runtime.extractImage(
    { pod: { uid: "u", name: "p", namespace: "n" }, image: `${name}@${second.digest}`, directory },
    signal,
  );
  t.same(
    readdirSync(directory).filter((file) => ["base", "top"].includes(file)),
    ["base", "top"],
  );
  for (const image of [`${name}:1`, ids[0]]) t.ok(await runtime.removeImage(image));
  t.notMatch(JSON.stringify(await store.list()), name, "no name stays");
  t.match(await store.sandboxImage(), /triarch\/\w+:local/);
}
