// ConfigMaps, Secrets and ServiceAccounts.
import { lookupTable, utf8 } from "@triarch/base";
import {
  base64Bytes,
  childOf,
  configMapKey,
  deepEqual,
  type FieldError,
  forbidden,
  invalid,
  isObject,
  type JsonObject,
  listAt,
  type MutableObject,
  objectAt,
  required,
  textAt,
  tooLong,
} from "@triarch/apimachinery";
import { checkText, type Errors, immutable } from "../validation/basics.ts";
import { readEmbeddedJson } from "../validation/embedded-json.ts";
import { keyPairProblem } from "../validation/key-pair.ts";
import { defineStrategy } from "./generic.ts";
import type { KindStrategy } from "../schema/strategy.ts";
import { fieldOrEmptied } from "../structure/emptied.ts";

/** The maximum total size of the values in one ConfigMap or Secret. */
const dataSizeBytesMax = 1024 * 1024;
const fixedText = "field is immutable when `immutable` is set";

export const configMaps: KindStrategy = defineStrategy({
  namespaced: true,
  changesFirst: true,
  validate: (object) => {
    const errors: Errors = [];
    const [data, binary] = [objectAt(object, "data") ?? {}, objectAt(object, "binaryData") ?? {}];
    let [sizeBytes, length] = [0, 0];
    for (const key of Object.keys(data)) {
      checkText(errors, `data[${key}]`, key, configMapKey);
      if (Object.hasOwn(binary, key))
        errors.push(invalid(`data[${key}]`, key, "duplicate of key present in binaryData"));
      length += textAt(data, key).length;
    }
    // A UTF-16 unit takes at most three bytes in UTF-8, so most maps need no exact measurement.
    if (length * 3 > dataSizeBytesMax) {
      for (const key of Object.keys(data)) sizeBytes += utf8(textAt(data, key)).length;
    }
    for (const key of Object.keys(binary)) {
      checkText(errors, `binaryData[${key}]`, key, configMapKey);
      sizeBytes += decodedLength(textAt(binary, key));
    }
    if (sizeBytes > dataSizeBytesMax) errors.push(tooLong("", dataSizeBytesMax));
    return errors;
  },
  validateChange: (next, old) => fixedChange(next, old, ["data", "binaryData"]),
});

export const secrets: KindStrategy = defineStrategy({
  namespaced: true,
  changesFirst: true,
  selectorFields: ["type"],
  selectorValues: (object) => ({ type: textAt(object, "type") }),
  prepareCreate: foldStringData,
  prepareUpdate: (next) => foldStringData(next),
  validate: (object) => {
    const errors: Errors = [];
    const data = objectAt(object, "data") ?? {};
    let sizeBytes = 0;
    for (const key of Object.keys(data)) {
      checkText(errors, `data[${key}]`, key, configMapKey);
      sizeBytes += decodedLength(textAt(data, key));
    }
    if (sizeBytes > dataSizeBytesMax) errors.push(tooLong("data", dataSizeBytesMax));
    checkSecretType(errors, object, data);
    return errors;
  },
  validateChange: (next, old) => {
    const type = textAt(next, "type");
    const changed = type !== textAt(old, "type") ? [immutable("type", type)] : [];
    return [...changed, ...fixedChange(next, old, ["data"])];
  },
  warnings: (object) => {
    if (textAt(object, "type") !== "kubernetes.io/tls") return [];
    const data = objectAt(object, "data") ?? {};
    const problem = keyPairProblem(textAt(data, "tls.crt"), textAt(data, "tls.key"));
    return problem === undefined ? [] : [problem];
  },
});

const mountableAnnotation = "kubernetes.io/enforce-mountable-secrets";

export const serviceAccounts: KindStrategy = defineStrategy({
  namespaced: true,
  prepareCreate: (object) => keepSecretNames(object),
  prepareUpdate: (next) => keepSecretNames(next),
  warnings: (object, old) => {
    if (!isAnnotated(object, mountableAnnotation) || (old && isAnnotated(old, mountableAnnotation))) return [];
    const instead = "prefer separate namespaces to isolate access to mounted secrets";
    return [`metadata.annotations[${mountableAnnotation}]: deprecated in v1.32+; ${instead}`];
  },
});

/** Keeps only the name of each Secret reference, because the Secrets must be in the account's namespace. */
function keepSecretNames(account: MutableObject): void {
  const secrets = listAt(account, "secrets").filter(isObject);
  if (secrets.length === 0) return;
  account["secrets"] = secrets.map((secret) => {
    const name = textAt(secret, "name");
    return name === "" ? {} : { name };
  });
}

function isAnnotated(object: JsonObject, key: string): boolean {
  return Object.hasOwn(objectAt(objectAt(object, "metadata") ?? {}, "annotations") ?? {}, key);
}

/** Moves the write-only `stringData` into `data`. */
function foldStringData(object: MutableObject): void {
  const texts = objectAt(object, "stringData");
  delete object["stringData"];
  if (texts === undefined || Object.keys(texts).length === 0) return;
  const data = childOf(object, "data");
  for (const key of Object.keys(texts)) data[key] = utf8(textAt(texts, key)).toBase64();
}

/** The keys that each Secret type requires. */
const keysOfType: Readonly<Record<string, readonly string[]>> = lookupTable({
  "kubernetes.io/tls": ["tls.crt", "tls.key"],
  "kubernetes.io/dockercfg": [".dockercfg"],
  "kubernetes.io/dockerconfigjson": [".dockerconfigjson"],
});

function checkSecretType(errors: Errors, object: JsonObject, data: JsonObject): void {
  const type = textAt(object, "type");
  for (const key of keysOfType[type] ?? []) {
    if (!Object.hasOwn(data, key)) errors.push(required(`data[${key}]`));
    else if (key.startsWith(".docker")) {
      const text = new TextDecoder().decode(base64Bytes(textAt(data, key)));
      const wrong = readEmbeddedJson(text, "object", "map[string]interface {}").problem;
      if (wrong !== undefined) errors.push(invalid(`data[${key}]`, "<secret contents redacted>", wrong));
    }
  }
  if (type === "kubernetes.io/ssh-auth" && textAt(data, "ssh-privatekey") === "") {
    errors.push(required("data[ssh-privatekey]"));
  }
  if (type === "kubernetes.io/basic-auth" && !Object.hasOwn(data, "username") && !Object.hasOwn(data, "password")) {
    errors.push(required("data[username]"), required("data[password]"));
  }
  if (type === "kubernetes.io/service-account-token") {
    const annotations = objectAt(objectAt(object, "metadata") ?? {}, "annotations");
    const key = "kubernetes.io/service-account.name";
    if (textAt(annotations, key) === "") errors.push(required(`metadata.annotations[${key}]`));
  }
}

function fixedChange(next: JsonObject, old: JsonObject, fields: readonly string[]): readonly FieldError[] {
  if (old["immutable"] !== true) return [];
  const errors: Errors = [];
  if (next["immutable"] !== true) errors.push(forbidden("immutable", fixedText));
  for (const field of fields) {
    // As in Kubernetes, an empty map differs from an absent one here.
    if (!deepEqual(fieldOrEmptied(next, field), objectAt(old, field))) errors.push(forbidden(field, fixedText));
  }
  return errors;
}

function decodedLength(base64: string): number {
  return Math.floor((base64.replace(/=+$/, "").length * 3) / 4);
}
