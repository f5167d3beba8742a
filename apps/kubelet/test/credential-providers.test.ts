// Credential providers, with real plugin processes. test/hosts/credential-providers.long.ts pulls with one.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import type { NodeRuntime } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import type { ConfigSource } from "../src/containers/config-source.ts";
import { ImagePuller } from "../src/images/image-puller.ts";
import { CredentialProvider, type ProviderParts } from "../src/images/providers/credential-provider.ts";
import { loadProviders } from "../src/images/providers/provider-config.ts";
import { matchesImage } from "../src/images/pull-credentials.ts";
import { installPlugin, protocol, respond } from "./support/credential-plugin.ts";

const folder = t.testdir();
const auth = { "*.test": { username: "u", password: "hunter2" } };
const podOf = (uid: string, serviceAccountName = ""): Pod => ({
  metadata: { namespace: "n", uid },
  spec: { containers: [], serviceAccountName },
});

async function start(script: string, fields: object = {}, parts: Partial<ProviderParts> = {}) {
  const plugin = await installPlugin(folder, script, { matchImages: ["*.test"], ...fields });
  const [config] = await loadProviders(systemPlatform, plugin);
  const clock = new FakeClock(0);
  const get = async (_: unknown, { name }: { name: string }) => ({
    metadata: { uid: name, annotations: name === "plain" ? {} : { role: "r", private: "p" } },
  });
  const provider = new CredentialProvider(systemPlatform, config!, {
    clock,
    client: { get } as unknown as KubeClient,
    source: { token: async ({ metadata }, { audience }) => `${metadata?.uid}-for-${audience}` },
    ...parts,
  });
  /** @returns how many times the plugin has run */
  const runsAfter = async (...pulls: readonly (string | Pod)[]): Promise<number> => {
    for (const pull of pulls)
      await (typeof pull === "string"
        ? provider.credentialsFor(pull, podOf("p"))
        : provider.credentialsFor("a.test/x", pull));
    return (await plugin.requests()).length;
  };
  return { ...plugin, provider, clock, runsAfter };
}

t.test("patterns match as Kubernetes documents", async (t) => {
  const cases = [
    ["*.azurecr.io", "team.azurecr.io/app:1", true],
    ["*.io", "registry.k8s.io/pause", false],
    ["app*.k8s.*", "apps.k8s.io/x", true],
    ["registry.io:8080/path", "registry.io:8080/path-2/x@sha256:00", true],
    ["registry.io:8080/path", "registry.io:8080/other/path", false],
    ["registry.io:8080", "registry.io/x", false],
    ["registry.io", "registry.io:8080/x", false],
    ["registry.io", "registry.io.other.test/x", false],
    ["docker.io/library", "nginx", true],
    ["https://index.docker.io/v1/", "team/app", true],
  ] as const;
  for (const [pattern, image, expected] of cases)
    t.equal(matchesImage(pattern, image), expected, `${pattern} ${image}`);
});

t.test("a plugin gets its arguments, variables and the repository; the most specific entry is first", async (t) => {
  const entry = (username: string) => ({ username, password: "$1 $SECRET" });
  const entries = {
    "*.test": entry("any"),
    "a.test/team": entry("team"),
    "a.test": entry("host"),
    "b.test": entry("b"),
  };
  const fields = { args: ["two words"], env: [{ name: "SECRET", value: "s" }] };
  const { provider, requests } = await start(respond({ auth: entries }), fields);
  t.strictSame(await provider.credentialsFor("other.example/app", podOf("p")), []);
  t.strictSame(
    await provider.credentialsFor("a.test/team/app:1", podOf("p", "builder")),
    ["team", "host", "any"].map((username) => ({ username, password: "two words s" })),
  );
  t.strictSame(await requests(), [
    { apiVersion: protocol, kind: "CredentialProviderRequest", image: "a.test/team/app" },
  ]);
});

t.test("responses are cached by their key type, for their duration, and up to a bound", async (t) => {
  for (const [cacheKeyType, runs] of Object.entries({ Image: 3, Registry: 2, Global: 1 })) {
    const { runsAfter } = await start(respond({ auth, cacheKeyType }));
    t.equal(await runsAfter("a.test/x:1", "a.test/x:2", "a.test/y", "b.test/x"), runs, cacheKeyType);
  }
  const image = "a.test/x";
  for (const [cacheDuration, lifetimeMs] of [[undefined, 3_600_000] as const, ["1m30s", 90_000] as const]) {
    const { runsAfter, clock } = await start(respond({ auth, cacheDuration }));
    await runsAfter(image);
    clock.advance(lifetimeMs - 1);
    t.equal(await runsAfter(image), 1);
    clock.advance(1);
    t.equal(await runsAfter(image), 2);
  }
  const uncached = await start(respond({ auth, cacheDuration: "0s" }));
  await Promise.all([uncached.runsAfter(image), uncached.runsAfter(image)]);
  t.equal(await uncached.runsAfter(image), 2, "concurrent pulls share a run, and a later one does not");
  const bounded = await start(respond({ auth }), {}, { cachedMax: 2 });
  t.equal(await bounded.runsAfter(image, "a.test/y", "a.test/z", "a.test/z", image), 4);
});

t.test("credentials for a token are shared only within its service account, or its pod", async (t) => {
  const attributes = (cacheType: string, requireServiceAccount = true) => ({
    tokenAttributes: {
      serviceAccountTokenAudience: "registry",
      cacheType,
      requireServiceAccount,
      requiredServiceAccountAnnotationKeys: requireServiceAccount ? ["role"] : [],
    },
  });
  const global = respond({ auth, cacheKeyType: "Global" });
  const pods = [podOf("1", "a"), podOf("1", "a"), podOf("2", "a"), podOf("3", "b"), podOf("4", "plain"), podOf("5")];
  const byAccount = await start(global, attributes("ServiceAccount"));
  t.equal(await byAccount.runsAfter(...pods), 2);
  const [first] = await byAccount.requests();
  t.strictSame([first?.serviceAccountToken, first?.serviceAccountAnnotations], ["1-for-registry", { role: "r" }]);
  t.strictSame(await byAccount.provider.credentialsFor("a.test/x", podOf("4", "plain")), []);
  t.equal(await (await start(global, attributes("Token"))).runsAfter(...pods), 3);
  const optional = await start(global, attributes("Token", false));
  await optional.runsAfter(podOf("static"));
  t.strictSame(
    (await optional.requests()).map((request) => request.serviceAccountToken),
    [undefined],
  );
  const passThrough = respond({ auth: { "a.test": { password: "1-for-registry" } } });
  await t.rejects(
    (await start(passThrough, attributes("ServiceAccount"))).runsAfter(podOf("1", "a")),
    /cacheType to Token/,
  );
});

t.test("a failure names its cause, quotes nothing, and is not cached", async (t) => {
  const failures = {
    "echo hunter2; echo hunter2 >&2; exit 3": /exited with code 3/,
    "echo hunter2": /not a JSON object/,
    "yes hunter2": /exceeds 1 MiB/,
    [respond({ auth, apiVersion: "hunter2" })]: /not a CredentialProviderResponse/,
    [respond({ auth, cacheKeyType: "hunter2" })]: /cacheKeyType/,
    [respond({ auth, cacheDuration: "hunter2" })]: /cacheDuration/,
    [respond({ auth: { "a.test": "hunter2" } })]: /not a username and a password/,
  };
  for (const [script, expected] of Object.entries(failures)) {
    const { runsAfter } = await start(script);
    const error = await runsAfter("a.test/x").catch((caught: unknown) => inspect(caught));
    t.match(error, expected);
    t.notMatch(error, /hunter2/);
  }
  const flaky = await start(`[ -e ran ] || { touch ran; exit 1; }\n${respond({ auth })}`);
  await t.rejects(flaky.runsAfter("a.test/x"));
  t.equal(await flaky.runsAfter("a.test/x"), 2);
});

t.test("a pod does not wait for a plugin that hangs, which is killed with its children", async (t) => {
  const timers = new FakeClock();
  const platform = { ...systemPlatform, timers };
  const plugin = await installPlugin(folder, "sleep 100 & echo $! > pid; wait", { matchImages: ["*.test"] });
  const [config] = await loadProviders(platform, plugin);
  const context = { clock: platform.clock, client: {} as KubeClient, source: {} as ConfigSource };
  const puller = new ImagePuller(platform, {
    ...context,
    runtime: { imageInfo: async () => undefined } as unknown as NodeRuntime,
    pulledImages: undefined,
    imageAccess: undefined,
    credentialProviders: [new CredentialProvider(platform, config!, context)],
  });
  const [deletion, events] = [new AbortController(), [] as string[]];
  const event = (_type: string, _reason: string, message: string): void => void events.push(message);
  const pull = puller.ensure({ pod: podOf("p"), image: "a.test/x", policy: "Always", event, signal: deletion.signal });
  const read = (file: string) => readFile(file, "utf8").catch(() => "");
  const pid = await waitFor(async () => Number(await read(join(plugin.binDir, "pid"))) || undefined, {
    what: "the plugin runs",
  });
  deletion.abort(new Error("deleted"));
  await t.rejects(pull, /deleted/);
  timers.runNext();
  await waitFor(async () => ((await read(`/proc/${pid}/cmdline`)) === "" ? true : undefined), {
    what: "its child has exited",
  });
  t.match(events.at(-1), 'credential provider "plugin": it did not finish within 60 s');
});

t.test("a configuration is a file or a folder, and each mistake names its field", async (t) => {
  const load = async (fields: object) =>
    loadProviders(systemPlatform, await installPlugin(folder, "", { matchImages: ["a.test"], ...fields }));
  const token = { serviceAccountTokenAudience: "a", cacheType: "Token", requireServiceAccount: false };
  const mistakes = [
    [{ name: "../plugin" }, /name: must be the name of a file/],
    [{ name: "config.json" }, /config.json is not an executable file/],
    [{ matchImages: [] }, /matchImages: must list/],
    [{ matchImages: ["a.test/*"] }, /matchImages\[0\]: .* only in the host/],
    [{ matchImage: "a.test" }, /matchImage: unknown field/],
    [{ defaultCacheDuration: "-1h" }, /defaultCacheDuration: must be a duration/],
    [{ tokenAttributes: { ...token, cacheType: undefined } }, /cacheType: must be one of/],
    [{ tokenAttributes: { ...token, requiredServiceAccountAnnotationKeys: ["a"] } }, /needs requireServiceAccount/],
    [{ tokenAttributes: token, apiVersion: `${protocol}beta1` }, /tokenAttributes needs apiVersion/],
  ] as const;
  for (const [fields, expected] of mistakes) await t.rejects(load(fields), expected);

  const { binDir, config } = await installPlugin(folder, "", { matchImages: ["a.test"] });
  const other = (await readFile(config, "utf8")).replace('"plugin"', '"other"').replaceAll(",", ",\r\n ");
  await writeFile(join(binDir, "other"), "", { mode: 0o755 });
  await writeFile(join(binDir, "a.yaml"), `\uFEFF${other}`, "utf16le");
  t.has(await loadProviders(systemPlatform, { binDir, config: binDir }), [{ name: "other" }, { name: "plugin" }]);
  await writeFile(join(binDir, "b.yml"), other);
  await t.rejects(loadProviders(systemPlatform, { binDir, config: binDir }), /b.yml: .*an earlier provider/);
});
