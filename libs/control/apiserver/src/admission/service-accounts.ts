// ServiceAccount: assigns every pod a service account. Unless the pod opts out, it mounts the account's token, the
// cluster CA and the namespace at `/var/run/secrets/kubernetes.io/serviceaccount`.
import { findResource, tokenVolumePrefix } from "@triarch/api";
import {
  childOf,
  deepCopyValue,
  isObject,
  type JsonObject,
  listAt,
  type MutableObject,
  type MutableValue,
  objectAt,
  randomSuffix,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, flatText, type Rng } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { readFresh } from "../identity/bound-objects.ts";
import { yieldToOthers } from "../request/pause.ts";
import type { ResourceStore } from "@triarch/api-storage";
import { type AdmissionPlugin, type CreateAdmission, isCore, forbiddenError } from "./admission.ts";

export interface ServiceAccountsOptions {
  readonly store: ResourceStore;
  readonly rng: Rng;
  /** Creates a namespace's default service account. If undefined, the plugin waits for the controller manager. */
  readonly makeDefault: ((namespace: string) => Promise<void>) | undefined;
}

const defaultAccount = "default";
const mountPath = "/var/run/secrets/kubernetes.io/serviceaccount";
const mirrorAnnotation = "kubernetes.io/config.mirror";
/** A new namespace gets its default service account shortly after creation, so the lookup is retried. */
const defaultLookupsMax = 10;
const defaultLookupWaitMs = 150;
/** Parsing more containers has already held the thread for long. */
const unpausedContainersMax = 1_000;

export function serviceAccounts(platform: Platform, options: ServiceAccountsOptions): AdmissionPlugin {
  return {
    name: "ServiceAccount",
    admitCreate: async (request) => {
      if (!isCore(request, "pods")) return;
      if (isMirror(request.object)) return checkMirror(request);
      const spec = childOf(request.object, "spec");
      if (textAt(spec, "serviceAccountName") === "") spec["serviceAccountName"] = defaultAccount;
      spec["serviceAccount"] = spec["serviceAccountName"];
      const account = await accountOf(platform, options, request, textAt(spec, "serviceAccountName"));
      if (listAt(spec, "containers").length > unpausedContainersMax) await yieldToOthers(platform);
      if (mountsToken(spec, account)) await mountToken(spec, options.rng, request.pause);
      if (listAt(spec, "imagePullSecrets").length === 0) takePullSecrets(spec, account);
    },
  };
}

/** @throws StatusError 403 */
async function accountOf(
  platform: Platform,
  { store, makeDefault }: ServiceAccountsOptions,
  request: CreateAdmission,
  name: string,
): Promise<JsonObject> {
  const accounts = assertDefined(findResource("", "v1", "serviceaccounts"), "service accounts are not served");
  const { namespace } = request;
  for (let lookup = 1; ; lookup++) {
    const found = await readFresh(store, accounts, namespace, name);
    if (found !== undefined) return found;
    if (name !== defaultAccount || lookup >= defaultLookupsMax) break;
    if (makeDefault !== undefined) await makeDefault(namespace);
    else await platform.timers.sleep(defaultLookupWaitMs);
  }
  const why = `error looking up service account ${namespace}/${name}: serviceaccount ${JSON.stringify(name)} not found`;
  throw forbiddenError(request, request.object, why);
}

function mountsToken(spec: JsonObject, account: JsonObject): boolean {
  const automount = spec["automountServiceAccountToken"] ?? account["automountServiceAccountToken"];
  return automount !== false;
}

/** Mounts the token in each container that has no mount at that path. An existing token volume is reused. */
async function mountToken(spec: MutableObject, rng: Rng, pause: CreateAdmission["pause"]): Promise<void> {
  const volumes = listAt(spec, "volumes").filter(isObject);
  const given = volumes.find((volume) => textAt(volume, "name").startsWith(tokenVolumePrefix));
  const names = new Set(volumes.map((volume) => textAt(volume, "name")));
  const volumeName = given === undefined ? freeName(names, rng) : textAt(given, "name");
  let isNeeded = false;
  for (const list of ["initContainers", "containers"]) {
    for (const container of listAt(spec, list).filter(isObject) as MutableObject[]) {
      const paused = pause?.();
      if (paused !== undefined) await paused;
      const mounts = listAt(container, "volumeMounts");
      if (mounts.some((mount) => isObject(mount) && textAt(mount, "mountPath") === mountPath)) continue;
      const added = { name: volumeName, readOnly: true, mountPath };
      container["volumeMounts"] = [...(mounts as MutableValue[]), added];
      isNeeded = true;
    }
  }
  if (!isNeeded || given !== undefined) return;
  spec["volumes"] = [...(listAt(spec, "volumes") as MutableValue[]), { name: volumeName, projected: tokenVolume() }];
}

function freeName(taken: ReadonlySet<string>, rng: Rng): string {
  for (;;) {
    const name = flatText(tokenVolumePrefix + randomSuffix(rng));
    if (!taken.has(name)) return name;
  }
}

/** The lifetime is just over an hour. The unusual value marks tokens whose programs may never reload them. */
function tokenVolume(): MutableObject {
  return {
    defaultMode: 0o644,
    sources: [
      { serviceAccountToken: { expirationSeconds: 3_607, path: "token" } },
      { configMap: { name: "kube-root-ca.crt", items: [{ key: "ca.crt", path: "ca.crt" }] } },
      {
        downwardAPI: {
          items: [{ path: "namespace", fieldRef: { apiVersion: "v1", fieldPath: "metadata.namespace" } }],
        },
      },
    ],
  };
}

function takePullSecrets(spec: MutableObject, account: JsonObject): void {
  const secrets = listAt(account, "imagePullSecrets");
  if (secrets.length > 0) spec["imagePullSecrets"] = secrets.map(deepCopyValue);
}

function isMirror(pod: JsonObject): boolean {
  return textAt(objectAt(objectAt(pod, "metadata") ?? {}, "annotations"), mirrorAnnotation) !== "";
}

/** Static pods run independently of the API server, so their mirror pods must not refer to API objects. */
function checkMirror(request: CreateAdmission): void {
  const spec = objectAt(request.object, "spec") ?? {};
  if (textAt(spec, "serviceAccountName") !== "")
    throw forbiddenError(request, request.object, "a mirror pod may not reference service accounts");
  for (const volume of listAt(spec, "volumes").filter(isObject)) {
    if (volume["secret"] !== undefined)
      throw forbiddenError(request, request.object, "a mirror pod may not reference secrets");
    const sources = listAt(objectAt(volume, "projected") ?? {}, "sources").filter(isObject);
    if (sources.some((source) => source["serviceAccountToken"] !== undefined)) {
      throw forbiddenError(request, request.object, "a mirror pod may not use service account token volumes");
    }
  }
}
