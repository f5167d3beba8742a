// Label selectors, field selectors, and the JSONPath of printer columns.
import { type JsonObject, parseFieldSelector, parseLabelSelector, SelectorError } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { parseJsonPath } from "../../../libs/kube/api/src/custom/json-path.ts";
import { nested } from "../../hostile/work/requests.ts";
import { bodyBytesMax, deployment } from "../api-samples.ts";
import type { FuzzTarget } from "../target.ts";

const isRejection = (error: unknown): boolean => error instanceof SelectorError;
const object: JsonObject = { ...deployment, a: nested(40, 1) };

export const targets: readonly FuzzTarget[] = [
  {
    name: "api-label-selector",
    seeds: ["app=web,tier!=db,!old,a.test/b", "env in (a, b,),x notin (c),n>1,m<2"],
    dictionary: [" in ", " notin ", "(", ")", "==", "!", ","],
    // An access review carries selectors in its body.
    inputBytesMax: bodyBytesMax,
    run: (input) => parseLabelSelector(utf8Text(input)).matches({ app: "web", n: "2" }),
    isRejection,
  },
  {
    name: "api-field-selector",
    seeds: ["metadata.name=a,metadata.namespace!=b", "metadata.name==a\\,b\\=c\\\\"],
    dictionary: ["\\", "!=", "==", ","],
    inputBytesMax: bodyBytesMax,
    run: (input) => parseFieldSelector(utf8Text(input), ["metadata.name", "metadata.namespace"]),
    isRejection,
  },
  {
    name: "api-json-path",
    seeds: [
      '.spec.template.spec.containers[?(@.name=="c")].env[0:1].name',
      "..a..a['a'].*",
      ".metadata.finalizers[-1]",
      ".spec.template.spec.containers[?(@.name==true)]",
      ".spec.template.spec.containers[?(@.name==80)]",
    ],
    dictionary: ["..", "[*]", "[?(@.", ")]", "\\.", " "],
    inputBytesMax: bodyBytesMax,
    growing: { "recursive descents": (bytes) => "..a".repeat(Math.min(20, bytes)) },
    run: (input) => parseJsonPath(utf8Text(input)).find(object),
    isRejection: () => false,
  },
];
