// Reads the facts that only a running kube-apiserver has.
import { Agent, request } from "undici";
import type { JsonObject } from "@triarch/apimachinery";
import type { Column, Definitions, DiscoveredGroup, NamedSpec, RbacObject, ServerFacts } from "../../generate/facts.ts";
import { startReferenceServer } from "../release/reference-server.ts";
import { parseWithoutProse } from "./without-prose.ts";

const json = "application/json";
const asDiscovery = `${json};g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList`;
const asTable = `${json};g=meta.k8s.io;v=v1;as=Table`;

/** Sends a GET, or a POST if there is a body. @returns the body of a successful response */
type Send = (path: string, options?: { readonly accept?: string; readonly body?: JsonObject }) => Promise<string>;

export async function recordServerFacts(version: string): Promise<ServerFacts> {
  await using server = await startReferenceServer(version);
  await using cleanup = new AsyncDisposableStack();
  const dispatcher = cleanup.adopt(new Agent({ connect: { ca: server.caCertificate } }), (agent) => agent.destroy());
  const send: Send = async (path, { accept = json, body } = {}) => {
    const response = await request(server.url + path, {
      dispatcher,
      headers: { authorization: `Bearer ${server.token}`, accept, "content-type": json },
      ...(body === undefined ? { method: "GET" } : { method: "POST", body: JSON.stringify(body) }),
    });
    const text = await response.body.text();
    if (response.statusCode < 300) return text;
    throw new Error(
      `kube-apiserver ${version} returned ${response.statusCode} for ${path}: ${text.trim()}\n` +
        "If the release has changed this API, adapt tools/kubernetes/record/server-facts.ts.",
    );
  };

  const discovery = [
    ...(await itemsOf<DiscoveredGroup>(send, "/api", asDiscovery)),
    ...(await itemsOf<DiscoveredGroup>(send, "/apis", asDiscovery)),
  ];
  return {
    definitions: (parseWithoutProse(await send("/openapi/v2")) as { definitions: Definitions }).definitions,
    discovery,
    rbacObjects: await rbacObjects(send),
    flowSchemas: await flowControlSpecs(send, "flowschemas"),
    priorityLevels: await flowControlSpecs(send, "prioritylevelconfigurations"),
    columns: await tableColumns(send, discovery),
    featureGates: featureGates(await send("/metrics", { accept: "text/plain" })),
  };
}

async function itemsOf<Item>(send: Send, path: string, accept = json): Promise<readonly Item[]> {
  return (JSON.parse(await send(path, { accept })) as { items: readonly Item[] }).items;
}

async function rbacObjects(send: Send): Promise<RbacObject[]> {
  const objects: RbacObject[] = [];
  for (const kind of ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"]) {
    const items = await itemsOf<RbacObject>(send, `/apis/rbac.authorization.k8s.io/v1/${kind.toLowerCase()}s`);
    objects.push(...items.map((item) => ({ ...item, kind })));
  }
  return objects;
}

/** A server is ready only after it has created these objects, and its roles. */
async function flowControlSpecs(send: Send, resource: string): Promise<NamedSpec[]> {
  const path = `/apis/flowcontrol.apiserver.k8s.io/v1/${resource}`;
  const items = await itemsOf<{ metadata: { name: string }; spec: JsonObject }>(send, path);
  return items.map(({ metadata, spec }) => ({ name: metadata.name, spec }));
}

async function tableColumns(send: Send, discovery: readonly DiscoveredGroup[]): Promise<ServerFacts["columns"]> {
  const paths = new Map<string, string>();
  for (const { metadata, versions } of discovery) {
    const group = metadata.name ?? "";
    // The preferred version comes first, and so is written last.
    for (const { version, resources } of versions.toReversed())
      for (const { resource } of resources.filter(({ verbs }) => verbs.includes("list")))
        paths.set(`${group}/${resource}`, `${group === "" ? "/api" : `/apis/${group}`}/${version}/${resource}`);
  }
  // A list would make the server probe the ports of a scheduler and a controller manager, which are not ours.
  paths.set("/componentstatuses", "/api/v1/componentstatuses/etcd-0");
  paths.set("autoscaling/scales", await createScale(send));

  const columns: Record<string, readonly Column[]> = {};
  for (const [key, path] of paths) {
    const table = JSON.parse(await send(path, { accept: asTable })) as { columnDefinitions: readonly Column[] };
    columns[key] = table.columnDefinitions.map(({ name, type, format, priority }) => ({
      name,
      type,
      format,
      priority,
    }));
  }
  return columns;
}

/** Scales cannot be listed. @returns the path of one */
async function createScale(send: Send): Promise<string> {
  const deployments = "/apis/apps/v1/namespaces/default/deployments";
  const labels = { app: "scaled" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "main", image: "none" }] } };
  const spec = { selector: { matchLabels: labels }, template };
  await send(deployments, { body: { metadata: { name: "scaled" }, spec } });
  return `${deployments}/scaled/scale`;
}

function featureGates(metrics: string): Record<string, boolean> {
  const samples = [...metrics.matchAll(/^kubernetes_feature_enabled\{name="([^"]+)".*\} ([01])$/gm)];
  if (samples.length === 0)
    throw new Error("/metrics lacks kubernetes_feature_enabled: adapt tools/kubernetes/record/server-facts.ts");
  return Object.fromEntries(samples.map(([, name = "", value]) => [name, value === "1"]));
}
