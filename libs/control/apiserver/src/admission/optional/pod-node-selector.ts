// PodNodeSelector: the pods of a namespace get its node selector, and may be limited to a list of labels.
import { childOf, labelKey, labelValue, objectAt, type Pod, textAt, typed } from "@triarch/apimachinery";
import { type AdmissionPlugin, type CreateAdmission, isCore, forbiddenError } from "../admission.ts";
import { assertFound, type NamespaceLookup } from "../namespace-lookup.ts";

type Labels = ReadonlyMap<string, string>;

/** The allowed labels by namespace, and the selector of namespaces without the annotation under `defaultKey`. */
export type NodeSelectorConfiguration = ReadonlyMap<string, Labels>;

const defaultKey = "clusterDefaultNodeSelector";
const annotation = "scheduler.alpha.kubernetes.io/node-selector";

export function podNodeSelector(
  configuration: NodeSelectorConfiguration,
  namespaces: NamespaceLookup,
): AdmissionPlugin {
  /** @throws StatusError 403 if the pod's own selector contradicts it */
  const selectorFor = async (request: CreateAdmission): Promise<Labels> => {
    const namespace = assertFound(await namespaces.get(request.namespace), request.namespace);
    const annotations = objectAt(objectAt(namespace, "metadata") ?? {}, "annotations") ?? {};
    const selector =
      annotation in annotations
        ? parseLabels(textAt(annotations, annotation))
        : (configuration.get(defaultKey) ?? new Map<string, string>());
    if (selector === undefined) {
      throw forbiddenError(
        request,
        request.object,
        `the annotation ${annotation} of its namespace must be KEY=VALUE,...`,
      );
    }
    if ([...ownSelector(request)].some(([key, value]) => (selector.get(key) ?? value) !== value)) {
      throw forbiddenError(
        request,
        request.object,
        "pod node label selector conflicts with its namespace node label selector",
      );
    }
    return selector;
  };
  return {
    name: "PodNodeSelector",
    admitCreate: async (request) => {
      if (!isCore(request, "pods")) return;
      const merged = [...(await selectorFor(request)), ...ownSelector(request)];
      if (merged.length > 0) childOf(request.object, "spec")["nodeSelector"] = Object.fromEntries(merged);
    },
    validateCreate: async (request) => {
      if (!isCore(request, "pods")) return;
      await selectorFor(request);
      const allowed = configuration.get(request.namespace);
      if (allowed === undefined || allowed.size === 0) return;
      if ([...ownSelector(request)].every(([key, value]) => allowed.get(key) === value)) return;
      throw forbiddenError(
        request,
        request.object,
        "pod node label selector labels conflict with its namespace whitelist",
      );
    },
  };
}

/** Parses `KEY=VALUE,...`. @returns undefined if it is malformed */
export function parseLabels(text: string): Labels | undefined {
  const labels = new Map<string, string>();
  for (const term of text === "" ? [] : text.split(",")) {
    const [key = "", value, ...rest] = term.split("=").map((part) => part.trim());
    if (value === undefined || rest.length + labelKey(key).length + labelValue(value).length > 0) return undefined;
    labels.set(key, value);
  }
  return labels;
}

function ownSelector({ object }: CreateAdmission): Labels {
  return new Map(Object.entries(typed<Pod>(object).spec?.nodeSelector ?? {}));
}
