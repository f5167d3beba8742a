// The manifests directory, on one API server and on three that share a store.
import { chmodSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { stringify } from "yaml";
import { type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import type { IngressOptions } from "../src/manifests/ingress-manifest.ts";
import { parseManifest } from "../src/manifests/parse-manifest.ts";
import { type Inventory, planFile, type ServerReport } from "../src/manifests/plan-manifests.ts";
import { traefikObjects } from "../src/manifests/traefik.ts";
import { configMap, startTestServer, type TestServer } from "./support/test-server.ts";

const configMaps = "/api/v1/namespaces/default/configmaps";
const documents = (...objects: readonly object[]): string => objects.map((object) => stringify(object)).join("---\n");

function newCluster(t: Test, names: readonly string[]) {
  const root = t.testdir(Object.fromEntries(names.map((name) => [name, {}])));
  const memory = memoryStore({ clock: systemClock });
  const members = new Set(names);
  const status = memory.status.bind(memory);
  memory.status = async () => ({
    ...(await status()),
    members: [...members].map((name) => ({ id: 1n, name, peerUrls: [], clientUrls: [], isLearner: false })),
  });
  const running = new Map<string, TestServer>();
  t.teardown(() => Promise.all([...running.values()].map((server) => server.close())));
  const call: TestServer["call"] = (...request) =>
    [...running.values()][0]?.call(...request) ?? Promise.reject(new Error("no server"));
  const records = async <Record>(kind: string): Promise<Record[]> => {
    const { body } = await call(
      "GET",
      `/api/v1/namespaces/kube-system/secrets?labelSelector=triarch.dev/manifests=${kind}`,
    );
    const items = listAt(body, "items") as readonly { data: { record: string } }[];
    return items.map(({ data }) => JSON.parse(Buffer.from(data.record, "base64").toString()) as Record);
  };
  const problems = async (): Promise<string> =>
    (await records<ServerReport>("report")).flatMap((report) => report.problems).join("\n");
  const valueOf = async (name: string) => objectAt((await call("GET", `${configMaps}/${name}`)).body, "data")?.["a"];
  const write = (path: string, content: string | Buffer): void => {
    writeFileSync(`${root}/.new`, content, { mode: 0o644 });
    renameSync(`${root}/.new`, `${root}/${path}`);
  };
  let probeCount = 0;
  return {
    root,
    members,
    call,
    records,
    problems,
    valueOf,
    write,
    start: async (name: string, hasDirectory = true, ingress?: IngressOptions) => {
      const manifests = {
        directory: hasDirectory ? `${root}/${name}` : undefined,
        ingress,
        periodMs: 40,
        pruneDelayMs: 0,
      };
      await running.get(name)?.close();
      running.set(name, await startTestServer({ memory, name, manifests }));
    },
    stop: async (name: string) => {
      await running.get(name)?.close();
      running.delete(name);
    },
    hasValue: (name: string, value: string | undefined) =>
      waitFor(async () => (await valueOf(name)) === value, { what: `${name} is ${value}`, timeoutMs: 60_000 }),
    hasProblem: (text: string) =>
      waitFor(async () => (await problems()).includes(text), { what: `a report says ${text}`, timeoutMs: 60_000 }),
    /** Resolves once the server has completed a pass that saw all earlier changes. */
    passes: async (name: string) => {
      for (let round = 0; round < 2; round++) {
        const a = String(++probeCount);
        write(`${name}/probe-${name}.yaml`, documents(configMap(`probe-${name}`, { a })));
        await waitFor(async () => (await valueOf(`probe-${name}`)) === a, {
          what: `${name} makes a pass`,
          timeoutMs: 60_000,
        });
      }
    },
  };
}

t.test("one server applies, repairs and prunes", async (t) => {
  const cluster = newCluster(t, ["s1"]);
  const { call, write, hasValue, hasProblem, valueOf, root } = cluster;
  const cart = { apiVersion: "shop.example/v1", kind: "Cart", metadata: { name: "c", namespace: "shop" }, size: 1 };
  const version = {
    name: "v1",
    served: true,
    storage: true,
    schema: { openAPIV3Schema: { type: "object", properties: { size: { type: "integer" } } } },
  };
  const definition = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "carts.shop.example" },
    spec: { group: "shop.example", scope: "Namespaced", names: { plural: "carts", kind: "Cart" }, versions: [version] },
  };
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } };
  const [one, two, three] = [configMap("one"), configMap("two"), configMap("three")];
  mkdirSync(`${root}/s1/z`);
  write("s1/a.yaml", Buffer.from(`\ufeff${documents(cart, one, two, three).replaceAll("\n", "\r\n")}`, "utf16le"));
  write("s1/z/base.json", JSON.stringify({ apiVersion: "v1", kind: "List", items: [definition, namespace] }));
  write("s1/broken.yaml", "a: [");
  write("s1/typo.yml", documents({ ...configMap("typo"), dta: {} }));
  write("s1/notes.txt", "ignored");
  await cluster.start("s1");
  const cartPath = "/apis/shop.example/v1/namespaces/shop/carts/c";
  await waitFor(async () => (await call("GET", cartPath)).statusCode === 200, {
    what: "the custom resource exists",
    timeoutMs: 60_000,
  });
  await hasProblem("broken.yaml: document at line 1");
  await hasProblem("typo.yml: ConfigMap typo: ");
  t.match((await call("GET", `${configMaps}/one`)).body, {
    metadata: { managedFields: [{ manager: "triarch-manifests" }] },
  });

  const merge = { "content-type": "application/merge-patch+json" };
  await call("PATCH", `${configMaps}/one`, { data: { a: "drift", own: "kept" } }, merge);
  await call("DELETE", `${configMaps}/two`);
  await call("PATCH", cartPath, { size: 2 }, merge);
  await hasValue("one", "1");
  await hasValue("two", "1");
  await waitFor(async () => (await call("GET", cartPath)).body["size"] === 1, {
    what: "the custom resource is repaired",
  });
  t.match((await call("GET", `${configMaps}/one`)).body, { data: { own: "kept" } }, "other fields stay");

  for (const [name, content] of Object.entries({
    empty: "",
    unparsable: `${documents(one)}---\nkind: Conf`,
    "cut off": documents(one).trimEnd(),
  })) {
    write("s1/a.yaml", content);
    await cluster.passes("s1");
    t.equal(await valueOf("two"), "1", `a file that is ${name} prunes nothing`);
  }
  t.match(await cluster.problems(), "a.yaml: ends without a line break");

  write("s1/moved.yaml", documents(three));
  write("s1/a.yaml", documents({ ...one, metadata: { name: "one", namespace: "default" } }));
  await hasValue("two", undefined);
  await cluster.passes("s1");
  t.match(
    (await call("GET", `${configMaps}/one`)).body,
    { data: { own: "kept" } },
    "another spelling is the same object",
  );
  t.equal(await valueOf("three"), "1", "a moved object stays");
  t.equal((await call("GET", cartPath)).statusCode, 404);

  write("s1/second.yaml", documents(configMap("three", { a: "other" })));
  await hasProblem("second.yaml: ConfigMap three: moved.yaml defines it differently");
  write("s1/z/base.json", JSON.stringify({ apiVersion: "v1", kind: "List", items: [] }));
  rmSync(`${root}/s1/a.yaml`);
  await cluster.passes("s1");
  t.equal(await valueOf("one"), "1", "the objects of a removed file stay");
  t.match((await call("GET", "/api/v1/namespaces/shop")).body, { status: { phase: "Active" } }, "so does a namespace");
  t.equal((await call("GET", "/apis/shop.example/v1/carts")).statusCode, 200, "and a definition");

  chmodSync(`${root}/s1`, 0o777);
  await hasProblem("is writable by every user");
  await cluster.stop("s1");
  chmodSync(`${root}/s1`, 0o755);
  write("s1/a.yaml", "{ apiVersion: v1, kind: List, items: [] }\n");
  await cluster.start("s1");
  await hasValue("one", undefined);
  t.pass("an empty List prunes, also after a restart");
});

t.test("three servers", async (t) => {
  const cluster = newCluster(t, ["s1", "s2", "s3"]);
  const { write, hasValue, hasProblem, valueOf } = cluster;
  const first = documents(configMap("app", { a: "1" }), configMap("old"));
  const second = documents(configMap("app", { a: "2" }));
  write("s1/app.yaml", first);
  write("s2/app.yaml", first.replaceAll("\n", "\r\n"));
  for (const name of cluster.members) await cluster.start(name);
  await hasValue("old", "1");
  await Promise.all([...cluster.members].map(cluster.passes));
  t.equal(await cluster.problems(), "", "a server without the file has no opinion");

  const stored = async (): Promise<JsonObject> => (await cluster.call("GET", `${configMaps}/app`)).body;
  const before = await stored();
  write("s1/app.yaml", second);
  await hasProblem("app.yaml: differs between servers");
  await Promise.all([...cluster.members].map(cluster.passes));
  t.match(await cluster.problems(), /on s1; \w+ on s2 \(in effect\)/);
  t.strictSame(await stored(), before, "they do not fight");
  await cluster.call("DELETE", `${configMaps}/app`);
  await hasValue("app", "1");

  await cluster.stop("s2");
  await cluster.passes("s1");
  t.equal(await valueOf("app"), "1", "a server that is down still counts");
  cluster.members.delete("s2");
  await hasValue("app", "2");
  await hasValue("old", undefined);

  write("s3/app.yaml", documents(configMap("stale")));
  await hasProblem("on s3");
  await cluster.stop("s1");
  await cluster.start("s1", false);
  await hasValue("stale", "1");
  await cluster.passes("s3");
  t.equal(await valueOf("app"), "2", "a copy that does not succeed the applied one prunes nothing");
  t.match(await cluster.records<Inventory>("inventory").then((all) => all.find(({ file }) => file === "app.yaml")), {
    holders: ["s3"],
  });
});

t.test("a new version keeps the obsolete objects of an interrupted one", async (t) => {
  const reference = (name: string) => ({ apiVersion: "v1", kind: "Secret", namespace: "", name, digest: "" });
  const stored = {
    file: "f",
    digest: "2",
    holders: ["s"],
    objects: [reference("b")],
    obsolete: [reference("a"), reference("c")],
  };
  const reports = [{ server: "s", files: { f: "3" }, problems: [] }];
  const { inventory } = planFile({ file: "f", digest: "3", objects: [reference("c")] }, reports, stored);
  t.strictSame(inventory?.obsolete, [reference("a"), reference("b")]);
});

t.test("parsing", async (t) => {
  const parse = (text: string) => parseManifest(systemPlatform, text, new AbortController().signal);
  const [a, b] = [stringify(configMap("a")), stringify(configMap("b"))];
  t.equal(await parse("# nothing\n---\n"), undefined);
  t.match(await parse(`--- # first\n${a}...\n${b}---\n`), [{ name: "a" }, { name: "b" }]);
  t.match(await parse("{kind: SecretList, apiVersion: v1, items: [{metadata: {name: s}}]}"), [{ kind: "Secret" }]);
  const [exported] =
    (await parse(stringify({ ...configMap("a"), metadata: { name: "a", resourceVersion: "5" } }))) ?? [];
  t.notMatch(String(exported?.body), "resourceVersion");
  await t.rejects(parse(a + b), /is a --- between two objects missing/);
  await t.rejects(parse(`${a}---\nkind: Secret\n`), /document at line 7: apiVersion is missing/);
  await t.rejects(parse("apiVersion: v1\nkind: List\nitems:\n"), /a List needs items/);
});

const traefikPath = "/apis/apps/v1/namespaces/kube-system/daemonsets/traefik";
const classesPath = "/apis/networking.k8s.io/v1/ingressclasses";
const off = { controller: "none", args: [] } as const;

t.test("the ingress is installed, changes once all servers agree, and is removed", async (t) => {
  const { start, call, passes, problems, records } = newCluster(t, ["a", "b"]);
  const daemonSet = async () => JSON.stringify((await call("GET", traefikPath)).body);
  const has = (text: string) =>
    waitFor(async () => (await daemonSet()).includes(text), { what: text, timeoutMs: 60_000 });
  await start("a", false, off);
  for (const name of ["a", "b"]) await start(name, true, { controller: "traefik", args: [] });
  await has("--log.level=INFO");
  await passes("b");
  const debugging = { controller: "traefik", args: ["Log.Level=DEBUG"], image: "example.com/traefik:fixed" } as const;
  await start("a", true, debugging);
  await passes("a");
  t.match(await daemonSet(), "--log.level=INFO");
  await start("b", true, debugging);
  await has("--Log.Level=DEBUG");
  t.notMatch(await daemonSet(), "--log.level=INFO");
  t.match(await daemonSet(), '"image":"example.com/traefik:fixed"');
  for (const name of ["web", "websecure"])
    t.match(
      await daemonSet(),
      `"--entryPoints.${name}.transport.respondingTimeouts.readTimeout=0"`,
      "no upload is cut",
    );
  await waitFor(async () => (await problems()) === "", { what: "all its objects are applied", timeoutMs: 60_000 });

  for (const name of ["a", "b"]) await start(name, false, off);
  await has("NotFound");
  await waitFor(async () => (await records("report")).length === 0, {
    what: "the loops have ended",
    timeoutMs: 60_000,
  });
  t.same((await call("GET", classesPath)).body["items"], []);
  t.same(
    (await call("GET", "/apis/traefik.io/v1alpha1/middlewares")).body["items"],
    [],
    "users' routes keep their definitions",
  );
});

t.test("a Traefik of the user's own is neither replaced nor removed", async (t) => {
  const { start, call, hasProblem, passes } = newCluster(t, ["a"]);
  const accounts = "/api/v1/namespaces/kube-system/serviceaccounts";
  await start("a", false, off);
  await call("POST", accounts, { metadata: { name: "traefik" } });
  await start("a", false, { controller: "traefik", args: [] });
  await hasProblem("ServiceAccount kube-system/traefik belongs to another Traefik");
  t.equal((await call("GET", traefikPath)).body["reason"], "NotFound");
  await start("a", true, off);
  await passes("a");
  t.equal((await call("GET", `${accounts}/traefik`)).body["kind"], "ServiceAccount");
});

t.test("Traefik's kinds get schemas, but no stored field is dropped and no user's definition replaced", async (t) => {
  const { start, call, hasProblem } = newCluster(t, ["a"]);
  const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  const routes = "/apis/traefik.io/v1alpha1/namespaces/default/ingressroutes";
  const schemaOf = async (plural: string) =>
    JSON.stringify((await call("GET", `${definitions}/${plural}.traefik.io`)).body["spec"]);
  const route = (name: string, field: string) => ({
    apiVersion: "traefik.io/v1alpha1",
    kind: "IngressRoute",
    metadata: { name },
    spec: { routes: [{ match: "Host(`a`)", [field]: [{ name: "login" }] }] },
  });
  const create = (name: string, field: string) => call("POST", `${routes}?fieldValidation=Strict`, route(name, field));
  const until = (what: string, check: () => Promise<boolean>) => waitFor(check, { what, timeoutMs: 60_000 });
  await start("a", false, off);
  const managers = { IngressRoute: "triarch-manifests", TLSStore: "triarch-manifests", TLSOption: "kubectl" };
  for (const [kind, manager] of Object.entries(managers)) {
    const plural = `${kind.toLowerCase()}s`;
    const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
    const versions = [{ name: "v1alpha1", served: true, storage: true, schema }];
    await call("POST", `${definitions}?fieldManager=${manager}`, {
      metadata: { name: `${plural}.traefik.io` },
      spec: { group: "traefik.io", scope: "Namespaced", names: { kind, plural }, versions },
    });
  }
  await until("the route is stored", async () => (await create("old", "middleware")).body["kind"] === "IngressRoute");

  await start("a", false, { controller: "traefik", args: [] });
  await hasProblem("IngressRoute default/old has the unknown field spec.routes[0].middleware");
  t.same((await call("GET", `${routes}/old`)).body["spec"], route("old", "middleware").spec);
  t.match(await schemaOf("tlsstores"), "defaultCertificate");
  t.notMatch(await schemaOf("tlsoptions"), "clientAuth");

  await call("DELETE", `${routes}/old`);
  await until("the schema is applied", async () => (await schemaOf("ingressroutes")).includes("middlewares"));
  await start("a", false, { controller: "traefik", args: [] });
  t.match((await create("typo", "middleware")).body["message"], 'unknown field "spec.routes[0].middleware"');
  t.same((await create("right", "middlewares")).body["spec"], route("right", "middlewares").spec);
});

t.test("an Ingress with a restriction that Traefik would skip is hidden from it, or rejected", async (t) => {
  const { start, call } = newCluster(t, ["a"]);
  const ingresses = "/apis/networking.k8s.io/v1/namespaces/default/ingresses";
  const nginx = "nginx.ingress.kubernetes.io";
  const label = "triarch.dev/nginx-restriction";
  const ingress = (name: string, annotations: JsonObject, ingressClassName = "traefik") => ({
    metadata: { name, annotations },
    spec: { ingressClassName, defaultBackend: { service: { name: "web", port: { number: 80 } } } },
  });
  const isHidden = ({ body }: { body: JsonObject }) =>
    label in (objectAt(objectAt(body, "metadata") ?? {}, "labels") ?? {});
  const ranges = { [`${nginx}/whitelist-source-range`]: "198.51.100.0/24" };
  await start("a", false, off);
  t.notOk(isHidden(await call("POST", ingresses, ingress("old", ranges))), "other controllers' users get no label");
  await start("a", false, { controller: "traefik", args: [] });
  const servicePath = "/api/v1/namespaces/kube-system/services/traefik";
  const exists = async (path: string) => (await call("GET", path)).body["kind"] !== "Status";
  await waitFor(async () => (await exists(servicePath)) && exists(`${classesPath}/triarch-nginx`), {
    what: "Traefik is installed",
    timeoutMs: 60_000,
  });
  t.ok(isHidden(await call("GET", `${ingresses}/old`)), "a stored one is hidden first");
  t.ok(isHidden(await call("PUT", `${ingresses}/old`, ingress("old", ranges))), "an update keeps the label");
  t.ok(isHidden(await call("POST", ingresses, ingress("new", { "ingress.kubernetes.io/auth-type": "basic" }))));
  const open = { ...ingress("new", {}), metadata: { name: "new", labels: { [label]: "true" } } };
  t.same(objectAt((await call("PUT", `${ingresses}/new`, open)).body, "metadata")?.["labels"] ?? {}, {});
  t.notOk(isHidden(await call("POST", ingresses, ingress("plain", { [`${nginx}/enable-modsecurity`]: "false" }))));

  const create = async (annotations: JsonObject) =>
    (await call("POST", `${ingresses}?dryRun=All`, ingress("n", annotations, "triarch-nginx"))).body;
  t.match((await create(ranges))["message"], "set externalTrafficPolicy to Local");
  const service = (await call("GET", servicePath)).body;
  await call("PUT", servicePath, {
    ...service,
    spec: { ...objectAt(service, "spec"), externalTrafficPolicy: "Local" },
  });
  t.equal((await create(ranges))["kind"], "Ingress");
  const rejected: readonly (readonly [JsonObject, string])[] = [
    [{ [`${nginx}/denylist-source-range`]: "192.0.2.0/24" }, "Traefik does not enforce it"],
    [{ [`${nginx}/auth-secret`]: "users" }, "it needs auth-type"],
    [{ [`${nginx}/auth-tls-secret`]: "default/ca" }, "Traefik does not enforce it"],
    [{ [`${nginx}/limit-rps`]: "5/s" }, "whole number"],
    [{ ...ranges, [`${nginx}/allowlist-source-range`]: "" }, "overrides it"],
    [{ ...ranges, [`${nginx}/ssl-passthrough`]: "true" }, "no effect beside"],
    [{ "traefik.ingress.kubernetes.io/router.middlewares": "a@kubernetescrd" }, "only the class traefik"],
  ];
  for (const [annotations, problem] of rejected) t.match((await create(annotations))["message"], problem);

  const selector = "--providers.kubernetesIngress.labelSelector=";
  t.match(JSON.stringify(traefikObjects([])), `"${selector}!${label}"`);
  t.match(JSON.stringify(traefikObjects([`${selector.toLowerCase()}a=b`])), `"${selector}!${label},a=b"`);
});

t.test("a Job runs once for each version of its file", async (t) => {
  const cluster = newCluster(t, ["s1", "s2"]);
  const { call, passes } = cluster;
  const path = "/apis/batch/v1/namespaces/default/jobs/migrate";
  const merge = { "content-type": "application/merge-patch+json" };
  const install = (image: string): void => {
    const template = { spec: { restartPolicy: "Never", containers: [{ name: "main", image }] } };
    const job = { apiVersion: "batch/v1", kind: "Job", metadata: { name: "migrate" }, spec: { template } };
    for (const server of ["s1", "s2"]) cluster.write(`${server}/job.yaml`, documents(job));
  };
  const runs = (image: string) =>
    waitFor(async () => JSON.stringify((await call("GET", path)).body).includes(`"image":"${image}"`), {
      what: `the Job has ${image}`,
      timeoutMs: 60_000,
    });
  const expire = async (): Promise<void> => {
    await passes("s1");
    await call("DELETE", `${path}?propagationPolicy=Background`);
  };
  const staysAbsent = async (when: string): Promise<void> => {
    for (const server of ["s1", "s2"]) await passes(server);
    t.same([(await call("GET", path)).statusCode, await cluster.problems()], [404, ""], when);
  };
  install("v1");
  for (const server of ["s1", "s2"]) await cluster.start(server);
  await runs("v1");
  await expire();
  await staysAbsent("after its TTL");
  for (const server of ["s1", "s2"]) await cluster.start(server);
  await staysAbsent("after restarts");

  install("v2");
  await runs("v2");
  await passes("s1");
  install("v3");
  await cluster.hasProblem("its run for the previous version has not ended");
  const conditions = ["FailureTarget", "Failed"].map((type) => ({ type, status: "True" }));
  await call("PATCH", `${path}/status`, { status: { startTime: "2027-01-01T00:00:00Z", conditions } }, merge);
  await runs("v3");
  await expire();
  await staysAbsent("after the run that replaced a finished one");
});

t.test("a Job that 0.6.0 has applied counts as run", async (t) => {
  const job = { apiVersion: "batch/v1", kind: "Job", namespace: "", name: "migrate", digest: "j" };
  const own = { file: "job.yaml", digest: "1", objects: [job] };
  const runsWith = (problems: string[]) =>
    planFile(own, [{ server: "s1", files: { "job.yaml": "1" }, problems }], { ...own, holders: ["s1"], obsolete: [] })
      .inventory?.jobRuns;
  t.strictSame(runsWith([]), { "Job.batch migrate": { digest: "1", uid: "" } });
  t.strictSame(runsWith(["job.yaml: Job.batch migrate: denied"]), {}, "unless it could not create it");
});
