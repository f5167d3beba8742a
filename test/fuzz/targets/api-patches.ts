// Every patch type and managed fields, applied to one Deployment.
import { applyConfiguration, findResource, trackCreate, trackUpdate } from "@triarch/api";
import { deepCopy, StatusError } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { decodeBody } from "../../../libs/control/apiserver/src/codec/body.ts";
import { readConfiguration } from "../../../libs/control/apiserver/src/codec/configuration.ts";
import { readPatch } from "../../../libs/control/apiserver/src/handlers/patched-document.ts";
import { bodyBytesMax, deployment, deploymentKind, jsonTokens, repeat, requestOf } from "../api-samples.ts";
import type { FuzzTarget } from "../target.ts";

const resource = assertDefined(findResource("apps", "v1", "deployments"), "deployments are not served");
const write = { resource, subresource: "", manager: "fuzzer", nowMs: 0 };
const stored = deepCopy(deployment);
trackCreate({ ...write, manager: "creator" }, stored);

const common = {
  inputBytesMax: bodyBytesMax,
  // As in Kubernetes, a configuration that does not fit the schema gets a Status with code 500.
  isRejection: (error: unknown) => error instanceof StatusError,
};

function patchWith(type: string): FuzzTarget["run"] {
  return (input) => {
    const patch = readPatch(systemPlatform, requestOf(`application/${type}-patch+json`, input), deploymentKind, "Warn");
    trackUpdate(write, patch(stored), stored);
  };
}

const inPod = (spec: string): string => `{"spec":{"template":{"spec":${spec}}}}`;
const managers = (operation: string) => (bytes: number) => {
  const entry = (i: number): string =>
    `{"manager":"m${i}","operation":"${operation}","apiVersion":"apps/v1","fieldsType":"FieldsV1","fieldsV1":{"f:k${i}":{}}},`;
  return `{"metadata":{"managedFields":[${repeat(bytes, entry).slice(0, -1)}]}}`;
};

export const targets: readonly FuzzTarget[] = [
  {
    ...common,
    name: "api-json-patch",
    seeds: [
      '[{"op":"add","path":"/metadata/labels/a~1b","value":"c"},{"op":"test","path":"/spec/replicas","value":2}]',
      '[{"op":"copy","from":"/metadata/labels","path":"/metadata/annotations"},{"op":"remove","path":"/metadata/finalizers/-1"}]',
      '[{"op":"move","from":"/spec/template/spec/containers","path":"/spec/template/spec/initContainers"}]',
    ],
    dictionary: [...jsonTokens, "/-", "/0", "/__proto__", "/length", "replace"],
    run: patchWith("json"),
  },
  {
    ...common,
    name: "api-merge-patch",
    seeds: ['{"metadata":{"labels":{"app":null,"a":"b"}},"spec":{"replicas":3}}', inPod('{"volumes":[{"name":"w"}]}')],
    dictionary: jsonTokens,
    run: patchWith("merge"),
  },
  {
    ...common,
    name: "api-strategic-patch",
    seeds: [
      '{"metadata":{"labels":{"$patch":"replace","a":"b"}}}',

      inPod(
        '{"containers":[{"name":"c","$setElementOrder/env":[{"name":"B"}],"env":[{"name":"A","$patch":"delete"}]}]}',
      ),
      '{"metadata":{"$deleteFromPrimitiveList/finalizers":["a.test/x"]},"spec":{"strategy":{"$retainKeys":["type"],"type":"Recreate"}}}',
    ],
    dictionary: [...jsonTokens, '"$patch":"replace",', '"$retainKeys":[],', "$setElementOrder/"],
    growing: {
      "one item, merged again and again": (bytes) =>
        inPod(`{"containers":[${repeat(bytes, (i) => `{"name":"c","env":[{"name":"E${i}"}]},`)}{"name":"c"}]}`),
      "retained keys": (bytes) =>
        `{"metadata":{"labels":{${repeat(bytes / 4, (i) => `"k${i}":"",`)}"$retainKeys":[${repeat(bytes / 4, (i) => `"k${i}",`)}"a"]}}}`,
    },
    run: patchWith("strategic-merge"),
  },
  {
    ...common,
    name: "api-apply",
    seeds: [
      JSON.stringify(deployment),
      "apiVersion: apps/v1\nkind: Deployment\nmetadata: {finalizers: [b]}\nspec: {replicas: 5}\n",
    ],
    dictionary: jsonTokens,
    run: async (input) => {
      const { config } = await readConfiguration(
        systemPlatform,
        requestOf("application/apply-patch+yaml", input),
        "Warn",
      );
      const applied = applyConfiguration({ ...write, force: true }, stored, config);
      applyConfiguration({ ...write, force: true }, applied, deployment);
    },
  },
  {
    ...common,
    name: "api-managed-fields",
    seeds: [JSON.stringify(stored)],
    dictionary: [...jsonTokens, '".":{},', '"i:0":{},', '"v:1":{},', '"k:{}":{},', "Apply"],
    growing: { updaters: managers("Update"), appliers: managers("Apply") },
    run: async (input) => {
      const object = await decodeBody(systemPlatform, requestOf("application/json", input), deploymentKind, "Ignore");
      trackUpdate(write, object, stored);
      const applied = applyConfiguration({ ...write, force: true }, object, deployment);
      applyConfiguration({ ...write, force: false }, applied, { apiVersion: "apps/v1", kind: "Deployment" });
    },
  },
];
