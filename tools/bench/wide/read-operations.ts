// Discovery, gets, lists and watches, with the media types and parameters of kubectl, helm and client-go's informers.
import type { Call } from "./api-client.ts";
import { group } from "./objects.ts";
import type { ApiSide, Operation } from "./operation.ts";
import { definitions, mergePatch, pathOf, rbac } from "./population.ts";

export const protobuf = "application/vnd.kubernetes.protobuf";
const table = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";
const metadata = (type: string): string => `${type};as=PartialObjectMetadataList;g=meta.k8s.io;v=v1`;
const discovery = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
const [pods, secrets, certificates] = [pathOf("pods"), pathOf("secrets"), pathOf("certificates")];
const watchList = "watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";

interface ListHead {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
}

function get(name: string, path: string, accept?: string, rest: Partial<Call> = {}): Operation<ApiSide> {
  const call = { path, ...(accept !== undefined && { accept }), ...rest };
  return { name, prepare: ({ api }) => api.send.bind(api, call) };
}

/** Pages of 500, as kubectl requests them. The tokens are read first, because parsing is the client's work. */
function paged(name: string, path: string, accept: string, { isChanging = false } = {}): Operation<ApiSide> {
  return {
    name,
    prepare: async (side, number) => {
      const paths = [`${path}?limit=500`];
      for (;;) {
        const page = await side.api.send({ path: paths.at(-1) ?? "", accept: metadata("application/json") });
        const token = page.json<ListHead>().metadata.continue;
        if (!token) break;
        paths.push(`${path}?limit=500&continue=${token}`);
      }
      if (isChanging) await touchPod(side, number);
      return async () => {
        for (const page of paths) await side.api.send({ path: page, accept });
      };
    },
  };
}

function touchPod({ api }: ApiSide, number: number, name = "pod-1"): Promise<unknown> {
  const body = { metadata: { annotations: { touched: `call-${number}-${name}` } } };
  return api.send({ method: "PATCH", path: `${pods}/${name}`, contentType: mergePatch, body });
}

async function revisionOf({ api }: ApiSide): Promise<string> {
  return (await api.send({ path: `${pods}?limit=1` })).json<ListHead>().metadata.resourceVersion;
}

function initialEvents(name: string, path: string, accept: string): Operation<ApiSide> {
  return {
    name,
    prepare:
      ({ api }) =>
      async () => {
        using watch = await api.watch({ path: `${path}?${watchList}`, accept });
        await watch.sees("k8s.io/initial-events-end");
      },
  };
}

const earlierList: Operation<ApiSide> = {
  name: "list pods at an earlier revision",
  prepare: async (side, number) => {
    const path = `${pods}?resourceVersionMatch=Exact&resourceVersion=${await revisionOf(side)}`;
    await touchPod(side, number, "pod-2");
    return () => side.api.send({ path, accept: protobuf });
  },
};

const resumedWatch: Operation<ApiSide> = {
  name: "resume a watch after missed events",
  prepare: async (side, number) => {
    const [path, count] = [`${pods}?watch=true&resourceVersion=${await revisionOf(side)}`, 3 * side.scale];
    for (let index = 0; index < count; index++) await touchPod(side, number, `pod-${10 + index}`);
    return async () => {
      using watch = await side.api.watch({ path, accept: protobuf });
      await watch.sees("MODIFIED", count);
    };
  },
};

const fanOut: Operation<ApiSide> = {
  name: "deliver a change to watchers",
  prepare: async (side, number) => {
    const call = { path: `${pods}?watch=true&resourceVersion=${await revisionOf(side)}`, accept: protobuf };
    const watches = await Promise.all(Array.from({ length: 8 * side.scale }, () => side.api.watch(call)));
    return async () => {
      using opened = new DisposableStack();
      // The last container's status is near the end of the event, which Kubernetes sends in several frames.
      const seen = watches.map((watch) => opened.use(watch).sees("containerd://", 2));
      await Promise.all([touchPod(side, number, "pod-3"), ...seen]);
    };
  },
};

interface Discovery {
  readonly items: readonly {
    readonly metadata: { readonly name?: string };
    readonly versions: readonly {
      readonly version: string;
      readonly resources: readonly { readonly resource: string; readonly verbs: readonly string[] }[];
    }[];
  }[];
}

/** Argo CD fills its cache from the first page of 500 of every resource that it can watch, 50 at a time. */
const everyResource: Operation<ApiSide> = {
  name: "list every resource",
  prepare: async ({ api }) => {
    const paths: string[] = [];
    for (const root of ["/api", "/apis"]) {
      for (const { metadata, versions } of (await api.send({ path: root, accept: discovery })).json<Discovery>()
        .items) {
        const { version = "", resources = [] } = versions[0] ?? {};
        const prefix = [root, metadata.name, version].filter(Boolean).join("/");
        for (const { resource, verbs } of resources)
          if (verbs.includes("watch")) paths.push(`${prefix}/${resource}?limit=500`);
      }
    }
    const left = paths.values();
    const lister = async (): Promise<void> => {
      for (const path of left) await api.send({ path });
    };
    return () => Promise.all(Array.from({ length: 50 }, lister));
  },
};

export const readOperations: readonly Operation<ApiSide>[] = [
  get("version", "/version"),
  get("readiness", "/readyz", "*/*"),
  get("metrics", "/metrics", "text/plain"),
  get("discovery of the core group", "/api", discovery),
  get("discovery of all groups", "/apis", discovery),
  get("discovery of one group", `/apis/${group}/v1`),
  get("OpenAPI index", "/openapi/v3"),
  get("OpenAPI of apps", "/openapi/v3/apis/apps/v1"),
  get("OpenAPI of a custom group", `/openapi/v3/apis/${group}/v1`),
  get("OpenAPI v2", "/openapi/v2", "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"),
  get("get a pod", `${pods}/pod-7`),
  get("get a pod, protobuf", `${pods}/pod-8`, protobuf),
  get("get a pod, Table", `${pods}/pod-9`, table),
  get("get a missing pod", `${pods}/missing`, undefined, { expected: [404] }),
  get("get a node, protobuf", "/api/v1/nodes/node-1", protobuf),
  get("get a Helm release", `${secrets}/sh.helm.release.v1.old-1.v1`, protobuf),
  get("get a custom resource", `${certificates}/certificate-1`),
  get("get a large CRD", `${definitions}/prometheuss.${group}`),
  get("get a scale", `${pathOf("deployments")}/idle-1/scale`),
  get("get as another user", `${pods}/pod-7`, undefined, { headers: { "impersonate-user": "user-99" } }),
  get("forbidden get", `${pods}/pod-7`, undefined, { headers: { "impersonate-user": "nobody" }, expected: [403] }),
  get("list pods, metadata", pods, metadata("application/json")),
  get("list pods, metadata in protobuf", pods, metadata(protobuf)),
  get("list pods, protobuf", `${pods}?resourceVersion=0`, protobuf),
  paged("list pods in pages", pods, "application/json"),
  paged("list pods in pages, Table", pods, table),
  paged("list changing pods in pages, protobuf", pods, protobuf, { isChanging: true }),
  earlierList,
  get("list pods by label", `${pods}?labelSelector=app%3Dapp-3`, protobuf),
  get("list pods by label, Table", `${pods}?labelSelector=app%3Dapp-4&limit=500`, table),
  get("list pods of a node", "/api/v1/pods?fieldSelector=spec.nodeName%3Dnode-2", protobuf),
  get("list Secrets, Table", `${secrets}?limit=500`, table),
  get("list Secrets, metadata", secrets, metadata(protobuf)),
  get("list a Helm release's history", `${secrets}?labelSelector=name%3Dold-1%2Cowner%3Dhelm`, protobuf),
  get("list Deployments", `${pathOf("deployments")}?limit=500`),
  get("list Deployments, Table", `${pathOf("deployments")}?limit=500`, table),
  get("list Services, Table", `${pathOf("services")}?limit=500`, table),
  get("list EndpointSlices, protobuf", pathOf("endpointslices"), protobuf),
  get("list nodes, Table", "/api/v1/nodes?limit=500", table),
  paged("list events in pages, Table", pathOf("events"), table),
  get("list a pod's events", `${pathOf("events")}?fieldSelector=involvedObject.name%3Dpod-5&limit=500`),
  get("list custom resources", certificates),
  get("list custom resources, metadata", certificates, metadata(protobuf)),
  paged("list custom resources in pages, Table", certificates, table),
  get("list CRDs", `${definitions}?limit=500`),
  get("list CRDs, Table", `${definitions}?limit=500`, table),
  get("list bindings, protobuf", `${rbac}/clusterrolebindings`, protobuf),
  everyResource,
  get("list nothing", `${pathOf("jobs")}?limit=500`),
  initialEvents("start an informer of pods", pods, protobuf),
  initialEvents("start an informer of custom resources", certificates, "application/json"),
  initialEvents("start an informer of Secrets", secrets, protobuf),
  resumedWatch,
  fanOut,
];
