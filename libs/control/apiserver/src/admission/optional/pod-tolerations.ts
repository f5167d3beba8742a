// PodTolerationRestriction and ExtendedResourceToleration: tolerations that pods get, and those that they may have.
import { isExtendedResource, qosClass } from "@triarch/api";
import {
  childOf,
  deepCopy,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  listAt,
  type MutableObject,
  objectAt,
  type Pod,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { parseUntrustedJson } from "@triarch/base";
import { type AdmissionPlugin, type AdmissionRequest, isCore, forbiddenError } from "../admission.ts";
import { assertFound, type NamespaceLookup } from "../namespace-lookup.ts";
import { covers, mergeTolerations, tolerationText } from "../tolerations.ts";

/** For namespaces without the annotations. An empty whitelist allows everything. */
export interface TolerationConfiguration {
  readonly default: readonly JsonObject[];
  readonly whitelist: readonly JsonObject[];
}

const defaultsAnnotation = "scheduler.alpha.kubernetes.io/defaultTolerations";
const whitelistAnnotation = "scheduler.alpha.kubernetes.io/tolerationsWhitelist";
const memoryPressure = { key: "node.kubernetes.io/memory-pressure", operator: "Exists", effect: "NoSchedule" };

export function podTolerationRestriction(
  cluster: TolerationConfiguration,
  namespaces: NamespaceLookup,
): AdmissionPlugin {
  const annotated = async (request: AdmissionRequest, pod: JsonObject, key: string) => {
    const namespace = assertFound(await namespaces.get(request.namespace), request.namespace);
    const annotations = objectAt(objectAt(namespace, "metadata") ?? {}, "annotations") ?? {};
    if (!(key in annotations)) return undefined;
    const tolerations = parseTolerations(textAt(annotations, key));
    if (tolerations !== undefined) return tolerations;
    throw forbiddenError(request, pod, `the annotation ${key} of its namespace must be a JSON list of tolerations`);
  };
  /** Tolerations that the pod already had stay allowed, so that a stricter list does not block its finalizers. */
  const validate = async (request: AdmissionRequest, pod: JsonObject, old: JsonObject = {}): Promise<void> => {
    if (!isCore(request, "pods")) return;
    const before = new Set(tolerationsOf(old).map(tolerationText));
    const added = tolerationsOf(pod).filter((toleration) => !before.has(tolerationText(toleration)));
    if (added.length === 0) return;
    const own = await annotated(request, pod, whitelistAnnotation);
    const whitelist = own ?? cluster.whitelist;
    const isAllowed = (toleration: JsonObject): boolean => whitelist.some((allowed) => covers(allowed, toleration));
    if (whitelist.length === 0 || added.every(isAllowed)) return;
    const scope = own === undefined ? "cluster" : "namespace";
    const why = `pod tolerations (possibly merged with namespace default tolerations) conflict with its ${scope} whitelist`;
    throw forbiddenError(request, pod, why);
  };
  return {
    name: "PodTolerationRestriction",
    admitCreate: async (request) => {
      if (!isCore(request, "pods")) return;
      const { object: pod } = request;
      const defaults = (await annotated(request, pod, defaultsAnnotation)) ?? cluster.default;
      addTolerations(pod, qosClass(pod) === "BestEffort" ? defaults : [...defaults, memoryPressure]);
    },
    validateCreate: (request) => validate(request, request.object),
    validateUpdate: validate,
  };
}

/** Nodes with special hardware can be tainted with the resource's name; pods that request it tolerate the taint. */
export const extendedResourceToleration: AdmissionPlugin = {
  name: "ExtendedResourceToleration",
  admitCreate: (request) => {
    if (!isCore(request, "pods")) return;
    const { containers = [], initContainers = [] } = typed<Pod>(request.object).spec ?? {};
    const requested = [...containers, ...initContainers].flatMap(({ resources }) =>
      Object.keys(resources?.requests ?? {}),
    );
    const keys = [...new Set(requested)].filter(isExtendedResource).sort();
    addTolerations(
      request.object,
      keys.map((key) => ({ key, operator: "Exists", effect: "NoSchedule" })),
    );
  },
};

function addTolerations(pod: MutableObject, added: readonly JsonObject[]): void {
  if (added.length === 0) return;
  childOf(pod, "spec")["tolerations"] = mergeTolerations([...tolerationsOf(pod), ...added]).map((item) =>
    deepCopy(item),
  );
}

function tolerationsOf(pod: JsonObject): readonly JsonObject[] {
  return listAt(objectAt(pod, "spec") ?? {}, "tolerations").filter(isObject);
}

/** Checks the fields, because the result becomes part of a pod that was already decoded. */
function parseTolerations(text: string): readonly JsonObject[] | undefined {
  let list: JsonValue;
  try {
    list = text === "" ? [] : (parseUntrustedJson(text) as JsonValue);
  } catch {
    return undefined;
  }
  if (!isList(list) || !list.every(isObject)) return undefined;
  const isValid = ([name, value]: readonly [string, unknown]): boolean =>
    name === "tolerationSeconds"
      ? Number.isSafeInteger(value)
      : ["key", "operator", "value", "effect"].includes(name) && typeof value === "string";
  return list.every((toleration) => Object.entries(toleration).every(isValid)) ? list : undefined;
}
