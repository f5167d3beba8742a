// Admission runs after authorization and before storage, and may mutate or reject a request. Plugins run in list order,
// and each sees the changes of those before it. Validating plugins run last, after the kind's own validation has
// passed. All plugins run again when an update is retried after a conflict.
import type { ResourceInfo } from "@triarch/api";
import {
  forbiddenRequest,
  type JsonObject,
  type MutableObject,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";

export interface AdmissionRequest {
  readonly resource: ResourceInfo;
  /** Empty for the main resource. */
  readonly subresource?: string;
  readonly namespace: string;
  readonly name?: string;
  readonly user: UserInfo;
  /** What the client's request was authorized for, such as `patch`. Absent for the server's own writes. */
  readonly verb?: string;
  /** Nothing will be stored, and plugins must not store anything either. */
  readonly dryRun?: boolean;
  /** Messages for `Warning` headers. Plugins append to it. */
  readonly warnings?: string[];
  /** Absent if the request is not audited. */
  readonly auditAnnotations?: Map<string, string>;
  /** Lets other requests run between two plugins, for a large object. */
  readonly pause?: () => Promise<void> | undefined;
}

export interface WriteAdmission extends AdmissionRequest {
  readonly warnings: string[];
}

export interface CreateAdmission extends WriteAdmission {
  /** Decoded and defaulted. Plugins may mutate it. */
  readonly object: MutableObject;
}

/** Each method rejects a request by throwing a `StatusError`. */
export interface AdmissionPlugin {
  readonly name: string;
  admitCreate?(request: CreateAdmission): Promise<void> | void;
  admitUpdate?(request: WriteAdmission, next: MutableObject, old: JsonObject): Promise<void> | void;
  admitDelete?(request: AdmissionRequest, old: JsonObject): Promise<void> | void;
  /** @param options the options of a connection to a pod, service or node, including their `kind` */
  admitConnect?(request: AdmissionRequest, options: JsonObject): Promise<void> | void;
  /**
   * Runs after all other mutations. Returning true means that the object changed, so all plugins run once more.
   * @param old absent for a create
   */
  mutate?(
    request: WriteAdmission,
    next: MutableObject,
    old: JsonObject | undefined,
    isRepeated: boolean,
  ): Promise<boolean>;
  /** Validates the object in its final form. */
  validateCreate?(request: CreateAdmission): Promise<void> | void;
  validateUpdate?(request: WriteAdmission, next: JsonObject, old: JsonObject): Promise<void> | void;
}

export interface Admission {
  admitCreate(request: CreateAdmission): Promise<void>;
  admitUpdate(request: WriteAdmission, next: MutableObject, old: JsonObject): Promise<void>;
  admitDelete(request: AdmissionRequest, old: JsonObject): Promise<void>;
  admitConnect(request: AdmissionRequest, options: JsonObject): Promise<void>;
  validateCreate(request: CreateAdmission): Promise<void>;
  validateUpdate(request: WriteAdmission, next: JsonObject, old: JsonObject): Promise<void>;
}

export function admissionChain(plugins: readonly AdmissionPlugin[]): Admission {
  const having = (method: keyof AdmissionPlugin): readonly AdmissionPlugin[] =>
    plugins.filter((plugin) => plugin[method] !== undefined);
  const [creating, validating, mutators] = [having("admitCreate"), having("validateCreate"), having("mutate")];
  const [updating, validatingUpdates, deleting] = [
    having("admitUpdate"),
    having("validateUpdate"),
    having("admitDelete"),
  ];
  const mutate = async (
    request: WriteAdmission,
    next: MutableObject,
    old: JsonObject | undefined,
    admit: () => Promise<void>,
  ): Promise<void> => {
    let isChanged = false;
    await admit();
    for (const plugin of mutators) if (await plugin.mutate?.(request, next, old, false)) isChanged = true;
    if (!isChanged) return;
    await admit();
    for (const plugin of mutators) await plugin.mutate?.(request, next, old, true);
  };
  return {
    admitCreate: (request) =>
      mutate(request, request.object, undefined, () =>
        inOrder(creating, request, (plugin) => plugin.admitCreate?.(request)),
      ),
    admitUpdate: (request, next, old) =>
      mutate(request, next, old, () =>
        inOrder(updating, request, (plugin) => plugin.admitUpdate?.(request, next, old)),
      ),
    admitDelete: (request, old) => inOrder(deleting, request, (plugin) => plugin.admitDelete?.(request, old)),
    admitConnect: (request, options) => inOrder(plugins, request, (plugin) => plugin.admitConnect?.(request, options)),
    validateCreate: (request) => inOrder(validating, request, (plugin) => plugin.validateCreate?.(request)),
    validateUpdate: (request, next, old) =>
      inOrder(validatingUpdates, request, (plugin) => plugin.validateUpdate?.(request, next, old)),
  };
}

async function inOrder(
  plugins: readonly AdmissionPlugin[],
  { pause }: AdmissionRequest,
  run: (plugin: AdmissionPlugin) => Promise<void> | void,
): Promise<void> {
  for (const plugin of plugins) {
    // Most plugins are synchronous, and each wait allocates a promise.
    const running = run(plugin);
    if (running !== undefined) await running;
    if (pause !== undefined) await pause();
  }
}

/** Whether the request is for this core group resource and not for a subresource. */
export function isCore(request: AdmissionRequest, resource: string): boolean {
  return request.resource.group === "" && request.resource.resource === resource && (request.subresource ?? "") === "";
}

/** Returns the 403 error for a rejected write. @param why the text after `… is forbidden: ` */
export function forbiddenError(request: AdmissionRequest, object: JsonObject, why: string): StatusError {
  return new StatusError(forbiddenRequest(request.resource, rejectedName(request, object), why));
}

/** The object's name in a rejection message: its `generateName` prefix if the name has not been generated yet. */
export function rejectedName({ name = "" }: AdmissionRequest, object: JsonObject): string {
  const meta = objectAt(object, "metadata");
  return textAt(meta, "name") || name || textAt(meta, "generateName") || "Unknown";
}
