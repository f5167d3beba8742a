// Writes and reviews, as kubectl, helm, GitOps controllers, operators and kubelets send them.
import { encodeProtobuf } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import { stringify } from "yaml";
import type { Call } from "./api-client.ts";
import * as objects from "./objects.ts";
import type { ApiSide, Operation, Scale } from "./operation.ts";
import { createMany, definitions, mergePatch, namespace, pathOf, scratch, strategicPatch } from "./population.ts";
import { protobuf } from "./read-operations.ts";

const authorization = "/apis/authorization.k8s.io/v1";
const asUser = { "impersonate-user": "user-99" };
const resourceAttributes = { namespace, verb: "list", resource: "pods" };

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Readonly<Record<string, unknown>>;
}

function write(
  name: string,
  callOf: (number: number, scale: Scale, side: ApiSide) => Call | Promise<Call>,
): Operation<ApiSide> {
  return {
    name,
    prepare: async (side, number) => {
      const { body, ...call } = await callOf(number, side.scale, side);
      const isEncoded = body === undefined || typeof body === "string" || body instanceof Uint8Array;
      const encoded = isEncoded ? body : JSON.stringify(body);
      return () => side.api.send({ ...call, ...(encoded !== undefined && { body: encoded }) });
    },
  };
}

function create(resource: string, body: object): Call {
  return { method: "POST", path: pathOf(resource, scratch), body };
}

function inProtobuf(call: Call, manifest: Manifest): Call {
  const body = encodeProtobuf(manifest.apiVersion, manifest.kind, JSON.parse(JSON.stringify(manifest)) as JsonObject);
  return { ...call, body, contentType: protobuf, accept: protobuf };
}

function createInProtobuf(resource: string, manifest: Manifest): Call {
  return inProtobuf(create(resource, manifest), manifest);
}

/** Clients send JSON under this type too. */
function apply(collection: string, manifest: Manifest, { query = "", asYaml = false } = {}): Call {
  const path = `${collection}/${String(manifest.metadata["name"])}?fieldManager=bench&force=true${query}`;
  const body = asYaml ? stringify(manifest, { aliasDuplicateObjects: false }) : manifest;
  return { method: "PATCH", path, contentType: "application/apply-patch+yaml", body };
}

function patch(path: string, contentType: string, body: object): Call {
  return { method: "PATCH", path, contentType, body };
}

function review(path: string, spec: object, headers: Record<string, string> = {}): Call {
  return { method: "POST", path, body: { spec }, headers };
}

const [configMaps, deployments] = [pathOf("configmaps", scratch), pathOf("deployments", scratch)];
const idle = `${pathOf("deployments")}/idle-2`;
const tokens = `${pathOf("serviceaccounts")}/default/token`;

function manyKeys(number: number, count: number): Manifest {
  const data = Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`key${at}`, objects.settings(number, 100)]),
  );
  return { ...objects.configMap("keys", ""), data } as Manifest;
}

export const writeOperations: readonly Operation<ApiSide>[] = [
  write("review access", () =>
    review(`${authorization}/subjectaccessreviews`, { user: "user-99", resourceAttributes }),
  ),
  write("review own access", () => review(`${authorization}/selfsubjectaccessreviews`, { resourceAttributes }, asUser)),
  write("review own rules", () => review(`${authorization}/selfsubjectrulesreviews`, { namespace }, asUser)),
  write("request a token", () => review(tokens, { expirationSeconds: 3_600 })),
  write("review a token", async (_, __, { api }) => {
    const { status } = (await api.send(review(tokens, {}))).json<{ status: { token: string } }>();
    return review("/apis/authentication.k8s.io/v1/tokenreviews", { token: status.token });
  }),
  write("apply a large ConfigMap", (number, scale) =>
    apply(configMaps, objects.configMap("dashboard", objects.settings(number, 10_000 * scale))),
  ),
  write("apply YAML", (number, scale) => apply(configMaps, manyKeys(number, 16 * scale), { asYaml: true })),
  write("apply an unchanged Deployment", () => apply(deployments, objects.deployment("same"))),
  write("apply a Deployment, dry run", (version) =>
    apply(deployments, objects.deployment("same", { version }), { query: "&dryRun=All" }),
  ),
  write("apply a custom resource", (number) =>
    apply(pathOf("certificates", scratch), objects.certificate("a", number)),
  ),
  write("apply an unchanged large CRD", (_, scale) => apply(definitions, objects.definition("Prometheus", 20 * scale))),
  write("patch a pod's status", (number) => {
    const conditions = [{ type: "bench.example/Seen", status: "True", message: String(number) }];
    return patch(`${pathOf("pods")}/pod-4/status`, strategicPatch, { status: { conditions } });
  }),
  write("patch a Deployment, strategic", (number) =>
    patch(idle, strategicPatch, { metadata: { labels: { build: String(number) } } }),
  ),
  write("patch a Deployment, JSON patch", (value) =>
    patch(idle, "application/json-patch+json", [{ op: "add", path: "/metadata/labels/run", value: String(value) }]),
  ),
  write("patch a node", (number) =>
    patch("/api/v1/nodes/node-3", mergePatch, { metadata: { annotations: { seen: String(number) } } }),
  ),
  write("patch a custom resource's status", (renewed) =>
    patch(`${pathOf("certificates")}/certificate-2/status`, mergePatch, { status: { renewed } }),
  ),
  write("renew a Lease, protobuf", async (number, _, { api }) => {
    const spec = { holderIdentity: "bench", leaseTransitions: number };
    const lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: { name: "leader" }, spec };
    const path = `${pathOf("leases", scratch)}/leader`;
    const stored = await api.send(number === 0 ? create("leases", lease) : { path });
    return inProtobuf({ method: "PUT", path }, { ...lease, metadata: stored.json<Manifest>().metadata });
  }),
  write("create a pod", (number) => create("pods", objects.pod(`json-${number}`, "new"))),
  write("create a pod, protobuf", (number) => createInProtobuf("pods", objects.pod(`binary-${number}`, "new"))),
  write("create an event, protobuf", (number) =>
    createInProtobuf("events", objects.event(`e-${number}`, "p", scratch)),
  ),
  write("create a Service", (number) => create("services", objects.service(`service-${number}`))),
  write("create a Helm release", (number, scale) =>
    createInProtobuf("secrets", objects.release("new", number, 7_500 * scale)),
  ),
  write("create a custom resource", (number) => create("certificates", objects.certificate(`new-${number}`))),
  write("create a RoleBinding", (number) => create("rolebindings", objects.binding(`new-${number}`, "RoleBinding"))),
  write("delete a ConfigMap", async (_, __, { api }) => {
    await api.send(create("configmaps", objects.configMap("doomed", objects.settings(0, 1_000))));
    return { method: "DELETE", path: `${configMaps}/doomed` };
  }),
  write("delete a collection", async (_, scale, { api }) => {
    const labels = { doomed: "true" };
    await createMany(api, configMaps, 10 * scale, (index) => objects.configMap(`doomed-${index}`, "x", { labels }));
    return { method: "DELETE", path: `${configMaps}?labelSelector=doomed` };
  }),
];
