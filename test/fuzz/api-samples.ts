// What the fuzz targets of the API server share.
import type { JsonObject } from "@triarch/apimachinery";
import type { ApiRequest } from "../../libs/control/apiserver/src/request/response.ts";

export { bodyBytesMax } from "../../libs/control/apiserver/src/transport/limits.ts";

export const deploymentKind = { apiVersion: "apps/v1", kind: "Deployment", typeName: "io.k8s.api.apps.v1.Deployment" };

export const deployment: JsonObject = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: {
    name: "web",
    labels: { app: "web" },
    finalizers: ["a.test/x"],
    creationTimestamp: "2026-01-02T03:04:05Z",
  },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: "web" } },
    strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: "25%", maxUnavailable: 1 } },
    template: {
      metadata: { labels: { app: "web" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "i",
            args: ["a", "b"],
            env: [{ name: "A", value: "1" }, { name: "B" }],
            ports: [{ containerPort: 80, protocol: "TCP" }],
            resources: { limits: { cpu: "500m", memory: "1Gi" } },
          },
        ],
        volumes: [{ name: "v", emptyDir: {} }],
      },
    },
  },
};

export const jsonTokens = [
  "null",
  "true",
  "{}",
  "[]",
  '""',
  "1.0",
  "1e999",
  "-0",
  "9007199254740993",
  "\\ud800",
  '"__proto__":',
  '"name":',
];

export function requestOf(contentType: string, body: Uint8Array): ApiRequest {
  return {
    method: "POST",
    url: "/",
    path: "/",
    query: new URLSearchParams(),
    headers: { "content-type": contentType },
    body,
    bodyStream: undefined,
    upgrade: undefined,
    user: { name: "fuzzer", uid: "", groups: [] },
    info: { kind: "path", verb: "post", path: "/" },
    signal: () => new AbortController().signal,
    warnings: [],
    auditAnnotations: new Map(),
  };
}

/** Joins parts until the text has `sizeBytes`. */
export function repeat(sizeBytes: number, partOf: (index: number) => string): string {
  let text = "";
  for (let index = 0; text.length < sizeBytes; index++) text += partOf(index);
  return text;
}
