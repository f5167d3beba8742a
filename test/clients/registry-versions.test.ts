// Docker Hub counts each GET of a manifest as a pull, and a HEAD not.
import { buffer } from "node:stream/consumers";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { architecture, FakeRegistry } from "../../libs/system/registries/test/support/fake-registry.ts";
import { RegistryPuller } from "../../apps/kubelet/src/images/registry-puller.ts";

t.test("the manifest is read only for an image that the node lacks", async (t) => {
  const registry = await FakeRegistry.start(t);
  const name = `${registry.host}/app`;
  let { digest } = registry.add("latest", [Buffer.from("one")]);
  const ids = new Map<string, string>();
  const endpoints = [`http://${registry.host}/v2`];
  const puller = new RegistryPuller(systemPlatform, {
    registries: { mirrors: [{ host: registry.host, endpoints, rewrites: [] }], configs: [] },
    runtime: { imageId: async (image) => ids.get(image), pullImage: () => Promise.reject(new Error("unexpected")) },
    store: {
      archiveFormat: "oci",
      list: async () => [],
      missingLayers: async () => [],
      sandboxImage: async () => undefined,
      async load(archive) {
        await buffer(archive);
        ids.set(`${name}:latest`, digest).set(`${name}@${digest}`, digest);
      },
    },
    architecture,
    warn: () => undefined,
  });
  const { signal } = new AbortController();
  const pull = (image = name, credentials = [{ username: "me", password: "secret" }]) =>
    puller.pull({ image, credentialsFor: async () => credentials, signal });
  const countedPulls = (): number =>
    registry.requests.splice(0).filter(({ method, url }) => method === "GET" && url?.includes("/manifests/")).length;
  registry.intercept = ({ headers }, response) => !headers.authorization && response.writeHead(401).end();

  t.same(await Promise.all([pull(), pull(), pull()]), [digest, digest, digest]);
  t.equal(countedPulls(), 2, "replicas read the index and its manifest once");
  t.same([await pull(), await pull(`${name}@${digest}`), countedPulls()], [digest, digest, 0]);
  for (const image of [name, `${name}@${digest}`])
    await t.rejects(pull(image, []), /401/, "credentials are still checked");
  ({ digest } = registry.add("latest", [Buffer.from("two")]));
  t.equal(await pull(), digest, "a tag that has moved is followed");
  registry.intercept = ({ method }, response) => method === "HEAD" && response.writeHead(405).end();
  t.equal(await pull(), digest, "a registry need not support HEAD");
});
