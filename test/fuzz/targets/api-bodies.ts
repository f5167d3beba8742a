// Request bodies of the API server: JSON, YAML and Kubernetes' protobuf, from their bytes to a canonical object.
import assert from "node:assert/strict";
import { encodeProtobuf } from "@triarch/api";
import { documentValuesMax, exactJson, type JsonValue, parseExactJson, StatusError } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { stringify } from "yaml";
import { systemPlatform } from "@triarch/platform";
import { decodeBody } from "../../../libs/control/apiserver/src/codec/body.ts";
import { readYaml, YamlError } from "../../../libs/control/apiserver/src/codec/yaml.ts";
import { yamlText } from "../../../libs/control/apiserver/src/codec/yaml-text.ts";
import { nested } from "../../hostile/work/requests.ts";
import { bodyBytesMax, deployment, deploymentKind, jsonTokens, repeat, requestOf } from "../api-samples.ts";
import type { FuzzTarget } from "../target.ts";

const isClientError = (error: unknown): boolean => error instanceof StatusError && error.status.code < 500;

/** Deep enough for the plain writer of large responses. */
function assertWrittenBack(value: JsonValue): void {
  const document = parseExactJson(exactJson(nested(20, [value, nested(50, 1)]))) as JsonValue;
  assert.deepEqual(parseExactJson(exactJson(readYaml(yamlText(document)).value)), document);
}

export const targets: readonly FuzzTarget[] = [
  {
    name: "api-json-body",
    seeds: [JSON.stringify(deployment), JSON.stringify(deployment, undefined, 1), '{"spec":{"replicas":1},"spec":{}}'],
    dictionary: jsonTokens,
    inputBytesMax: bodyBytesMax,
    growing: {
      "unknown fields": (bytes) => `{${repeat(bytes / 4, (i) => `"k${i}":1,`)}"a":1}`,
      "repeated fields": (bytes) => `{"metadata":{${repeat(bytes / 4, (i) => `"labels":{"k${i}":""},`)}"name":"a"}}`,
    },
    run: (input) => decodeBody(systemPlatform, requestOf("application/json", input), deploymentKind, "Warn"),
    isRejection: isClientError,
  },
  {
    name: "api-yaml",
    seeds: [
      stringify(deployment),
      "a: &a {b: [1, 0x1f, 1e3, ~, yes]}\nc:\n  <<: *a\n  d: !!binary aGk=\n? e\n: 'f'\n",
      '%YAML 1.1\n---\n# comment\na: |+\n  x\n\nb: >-\n  y\n  z\nc: "\\u00e9\\n"\n...\n---\nignored\n',
    ],
    dictionary: [
      "- ",
      ": ",
      "? ",
      "&a ",
      "*a",
      "<<: ",
      "!!str ",
      "!!int ",
      "|\n",
      ">\n",
      "---\n",
      "\n  ",
      "[",
      "{",
      "#",
    ],
    inputBytesMax: bodyBytesMax,
    growing: {
      anchors: (bytes) => repeat(bytes / 4, (i) => `k${i}: &a${i} x\nl${i}: *a${i}\n`),
      "tag directives": (bytes) => `${repeat(bytes / 4, (i) => `%TAG !t${i}! x\n`)}---\na: 1`,
    },
    run: (input) => {
      const { value } = readYaml(utf8Text(input));
      if (input.length < documentValuesMax / 100) assertWrittenBack(value);
    },
    isRejection: (error) => (error instanceof YamlError && !(error.cause instanceof TypeError)) || isClientError(error),
  },
  {
    name: "api-protobuf",
    seeds: [encodeProtobuf("apps/v1", "Deployment", deployment)],
    dictionary: [
      Uint8Array.of(0x0a, 0),
      Uint8Array.of(0x12, 0),
      Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f),
      Uint8Array.of(0x0b),
    ],
    inputBytesMax: bodyBytesMax,
    growing: {
      containers: (bytes) =>
        encodeProtobuf("apps/v1", "Deployment", {
          spec: { template: { spec: { containers: Array.from({ length: bytes / 64 }, () => ({})) } } },
        }),
    },
    run: (input) =>
      decodeBody(systemPlatform, requestOf("application/vnd.kubernetes.protobuf", input), deploymentKind, "Warn"),
    isRejection: isClientError,
  },
];
