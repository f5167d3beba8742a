// AlwaysPullImages: a pod cannot use an image that another tenant's credentials have left on the node.
import { isObject, type JsonObject, listAt, type MutableObject, objectAt, textAt } from "@triarch/apimachinery";
import { type AdmissionPlugin, type AdmissionRequest, isCore, forbiddenError } from "../admission.ts";

interface ImageUse {
  readonly holder: JsonObject;
  readonly image: string;
  readonly policyField: string;
  readonly path: string;
}

export const alwaysPullImages: AdmissionPlugin = {
  name: "AlwaysPullImages",
  admitCreate: (request) => setPolicies(governedUses(request, request.object, undefined)),
  admitUpdate: (request, next, old) => setPolicies(governedUses(request, next, old)),
  validateCreate: (request) => validate(request, request.object, undefined),
  validateUpdate: validate,
};

function setPolicies(uses: readonly ImageUse[]): void {
  for (const { holder, policyField } of uses) (holder as MutableObject)[policyField] = "Always";
}

/** A webhook may have changed the pod since. */
function validate(request: AdmissionRequest, pod: JsonObject, old: JsonObject | undefined): void {
  for (const { holder, policyField, path } of governedUses(request, pod, old)) {
    const policy = textAt(holder, policyField);
    if (policy === "Always") continue;
    throw forbiddenError(
      request,
      pod,
      `${path}.${policyField}: Unsupported value: "${policy}": supported values: "Always"`,
    );
  }
}

/** An update without a new image is left alone, so that older pods can still be labelled and finalized. */
function governedUses(request: AdmissionRequest, pod: JsonObject, old: JsonObject | undefined): readonly ImageUse[] {
  if (!isCore({ ...request, subresource: "" }, "pods")) return [];
  const [uses, before] = [imageUses(pod), imageUses(old ?? {})];
  if (request.subresource === "ephemeralcontainers") {
    const paths = new Set(before.map(({ path }) => path));
    return uses.filter(({ path }) => !paths.has(path));
  }
  const images = new Set(before.map(({ image }) => image));
  const hasNewImage = uses.some(({ image }) => !images.has(image));
  return isCore(request, "pods") && hasNewImage ? uses : [];
}

function imageUses(pod: JsonObject): readonly ImageUse[] {
  const spec = objectAt(pod, "spec") ?? {};
  const containers = ["initContainers", "containers", "ephemeralContainers"].flatMap((list) =>
    listAt(spec, list)
      .filter(isObject)
      .map((holder, index) => {
        return {
          holder,
          image: textAt(holder, "image"),
          policyField: "imagePullPolicy",
          path: `spec.${list}[${index}]`,
        };
      }),
  );
  const volumes = listAt(spec, "volumes").flatMap((volume, index) => {
    const holder = isObject(volume) ? objectAt(volume, "image") : undefined;
    if (holder === undefined) return [];
    return {
      holder,
      image: textAt(holder, "reference"),
      policyField: "pullPolicy",
      path: `spec.volumes[${index}].image`,
    };
  });
  return [...containers, ...volumes];
}
