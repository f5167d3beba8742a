// get and list.
import { badRequest, StatusError } from "@triarch/apimachinery";
import { withStatusErrors } from "../request/failures.ts";
import { negotiate } from "../codec/accept.ts";
import type { ApiResponse } from "../request/response.ts";
import { storedResponse } from "../codec/encode.ts";
import { listResponse } from "../codec/encode-list.ts";
import { isTrue } from "../request/request-info.ts";
import { storedResource } from "../resources/stored-version.ts";
import { type ResourceCall, viewOptions } from "./api.ts";
import { readListOptions } from "./list-options.ts";
import { projectionOf } from "./projection.ts";
import { selectItems } from "../resources/converted-selection.ts";

export async function handleGet(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  if (isTrue(request.query.get("export"))) {
    throw new StatusError(badRequest("the export parameter, deprecated since v1.14, is no longer supported"));
  }
  const key = { namespace: info.namespace, name: info.name };
  const resourceVersion = request.query.get("resourceVersion") ?? "";
  const object = await withStatusErrors({ resource, name: info.name }, () =>
    api.registry.store.get(storedResource(resource), key, { resourceVersion }),
  );
  const shown = await api.registry.conversions.prepare(resource, [object]);
  return storedResponse(shown, object, form, { ...viewOptions(call), project: projectionOf(call) });
}

export async function handleList(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  const options = readListOptions(resource, request.query, "list");
  const list = await withStatusErrors({ resource, name: "" }, () =>
    api.registry.store.list(storedResource(resource), { namespace: info.namespace, ...options }),
  );
  const shown = await api.registry.conversions.prepare(resource, list.items);
  const view = {
    ...viewOptions(call),
    project: projectionOf(call),
    encodeElsewhere: api.largeObjects?.encoderFor(call),
  };
  return listResponse(
    call.api.platform,
    shown,
    await selectItems(call.api.platform, options.convertedSelector, shown, list),
    form,
    view,
  );
}
