// Which pods run an image that is already on their node. The runtime and its registry are a model.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import type { NodeRuntime, PullOptions } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { ImageAccess } from "../src/images/image-access.ts";
import { objectGrants, withGrants } from "../src/images/image-grants.ts";
import { ImageError, ImagePuller } from "../src/images/image-puller.ts";
import type { CredentialProvider } from "../src/images/providers/credential-provider.ts";

const image = "registry.test/payroll:1";
const id = "sha256:1";
const loginOf = (password: string): string =>
  JSON.stringify({ auths: { "registry.test": { username: "u", password } } });

async function nodeFor(t: Test, credentialProviders: readonly CredentialProvider[] = []) {
  const folder = t.testdir();
  const file = join(folder, "image-access.json");
  const platform = { ...systemPlatform, process: { ...systemPlatform.process, env: { DOCKER_CONFIG: folder } } };
  const state = {
    isPresent: false,
    isRegistryUp: true,
    isApiUp: true,
    afterPull: async (): Promise<void> => undefined,
  };
  /** By namespace, the uid and password of its Secret. */
  const secrets: Record<string, readonly [string, string]> = { a: ["a1", "right"], wrong: ["w1", "wrong"] };
  const imageId = async (name: string) => (state.isPresent && [image, id].includes(name) ? id : undefined);
  const runtime = {
    imageId,
    imageInfo: async (name: string) => ((await imageId(name)) === undefined ? undefined : { id, user: "" }),
    async pullImage(name: string, { credentials }: PullOptions) {
      if (!state.isRegistryUp || name !== image || credentials?.password !== "right") throw new Error("denied");
      state.isPresent = true;
      await state.afterPull();
      return id;
    },
  } as unknown as NodeRuntime;
  const client = {
    async get(_resource: unknown, { namespace }: { readonly namespace: string }) {
      if (!state.isApiUp) throw new Error("the API is down");
      const [uid, password] = secrets[namespace] ?? [namespace];
      return { metadata: { uid }, data: password && { ".dockerconfigjson": btoa(loginOf(password)) } };
    },
  } as unknown as KubeClient;
  async function start(pulledImages: readonly string[] = []) {
    const imageAccess = new ImageAccess(platform, { runtime, file, warn: () => undefined });
    await imageAccess.load(pulledImages);
    const context = {
      runtime,
      client,
      clock: platform.clock,
      pulledImages: undefined,
      imageAccess,
      credentialProviders,
    };
    return (namespace: string, { uid = `pod-${crypto.randomUUID()}`, policy = "IfNotPresent", name = image } = {}) => {
      const pod: Pod = { metadata: { namespace, uid }, spec: { containers: [], imagePullSecrets: [{ name: "pull" }] } };
      const request = { pod, image: name, policy, event: () => undefined, signal: new AbortController().signal };
      return new ImagePuller(platform, context).ensure(request).then(
        () => "runs",
        (error: unknown) => (error instanceof ImageError ? error.reason : String(error)),
      );
    };
  }
  return { folder, file, state, secrets, start };
}

t.test("a private image needs its Secret or its credentials, also after a restart", async (t) => {
  const { state, secrets, start } = await nodeFor(t);
  t.equal(await (await start())("a", { uid: "first" }), "runs");
  const run = await start();
  t.same([await run("none"), await run("wrong")], ["ErrImagePull", "ErrImagePull"]);
  t.equal(await run("none", { name: id }), "ErrImagePull", "by its id");
  t.equal(await run("none", { policy: "Never" }), "ErrImageNeverPull");
  state.isRegistryUp = false;
  t.equal(await run("a", { policy: "Never" }), "runs");
  secrets["copy"] = ["c1", "right"];
  t.equal(await run("copy"), "runs", "the same credentials");
  secrets["a"] = ["a1", "rotated"];
  t.equal(await run("a"), "runs", "a rotated Secret");
  secrets["a"] = ["a2", "guessed"];
  t.equal(await run("a"), "ErrImagePull", "another Secret of that name");
  state.isApiUp = false;
  t.equal(await (await start())("a", { uid: "first" }), "runs", "a container restarts without the API");
});

t.test("an image from before the records is open, also after a failed pull", async (t) => {
  const { state, start } = await nodeFor(t);
  state.isPresent = true;
  const run = await start([image]);
  t.equal(await run("none", { policy: "Always" }), "ErrImagePull");
  t.equal(await run("none", { policy: "Never" }), "runs");
  t.equal(await run("a", { policy: "Always" }), "runs");
  t.equal(await run("none"), "ErrImagePull", "until a Secret has pulled it");
});

t.test("the node's credentials open an image to every pod", async (t) => {
  const { folder, state, start } = await nodeFor(t);
  await writeFile(join(folder, "config.json"), loginOf("right"));
  t.equal(await (await start())("wrong"), "runs");
  state.isRegistryUp = false;
  t.equal(await (await start())("none"), "runs");
});

t.test("a provider's credentials for a service account open it to that account", async (t) => {
  const provider = { usesAccountOf: () => true, credentialsFor: async () => [{ username: "u", password: "right" }] };
  const { state, start } = await nodeFor(t, [provider as unknown as CredentialProvider]);
  const run = await start();
  t.equal(await run("team"), "runs");
  state.isRegistryUp = false;
  t.same([await run("team"), await run("other")], ["runs", "ErrImagePull"]);
});

t.test("an image whose pull has no result is closed", async (t) => {
  const { state, start } = await nodeFor(t);
  const arrived = Promise.withResolvers<void>();
  state.afterPull = () => new Promise(() => arrived.resolve());
  const crashing = await start();
  void crashing("a");
  await arrived.promise;
  t.equal(await crashing("none", { policy: "Never" }), "ErrImageNeverPull", "during the pull");
  state.afterPull = async () => undefined;
  const run = await start();
  t.same([await run("none", { name: id }), await run("none")], ["ErrImagePull", "ErrImagePull"], "after a crash");
  t.same([await (await start())("none"), await run("a")], ["ErrImagePull", "runs"]);
});

t.test("a damaged file closes the images that the kubelet has pulled", async (t) => {
  const { file, state, start } = await nodeFor(t);
  state.isPresent = true;
  for (const text of ["", "{}", '{"formatVersion":1,"grants":{"a":1},"pulls":[]}']) {
    await writeFile(file, text);
    const run = await start([image]);
    t.same([await run("none"), await run("a")], ["ErrImagePull", "runs"], text);
  }
});

t.test("many pods do not displace a Secret's grant", async (t) => {
  const pods = Array.from({ length: 1_000 }, (_, index) => objectGrants("pod", `p${index}`)).flat();
  const grants = withGrants(objectGrants("secret", "s"), pods);
  t.same([grants.length, grants[0], grants.at(-1)], [129, "secret:s", "pod:p999"]);
});
