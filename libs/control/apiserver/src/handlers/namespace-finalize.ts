// namespaces/finalize, which the namespace controller calls once a namespace is empty. It keeps the status.
import { namespaceFinalize } from "@triarch/api";
import { deepCopy, notFound, StatusError } from "@triarch/apimachinery";
import { negotiate } from "../codec/accept.ts";
import type { ApiResponse } from "../request/response.ts";
import { decodeBody } from "../codec/body.ts";
import { objectResponse } from "../codec/encode.ts";
import { readWriteOptions } from "../codec/write-options.ts";
import { updateObject } from "../registry/update.ts";
import { kindOf, type ResourceCall, viewOptions, writeRequest } from "./api.ts";

export async function handleFinalize(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept);
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "UpdateOptions");
  const namespace = await decodeBody(call.api.platform, request, kindOf(resource), fieldValidation);
  const { object } = await updateObject(api.registry, {
    ...writeRequest(call, dryRun),
    namespace: "",
    name: info.name,
    target: namespaceFinalize,
    createIfAbsent: false,
    produce: (current) => {
      if (current === undefined) throw new StatusError(notFound(resource, info.name));
      return deepCopy(namespace);
    },
  });
  return objectResponse(resource, object, form, viewOptions(call));
}
