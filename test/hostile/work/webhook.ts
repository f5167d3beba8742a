// The webhook of the catalogue's cases. It adds a label to what it may patch, and converts by changing the version.
import type { JsonObject } from "@triarch/apimachinery";
import { startWebhook } from "../../../libs/control/apiserver/test/support/test-webhook.ts";

const patch = btoa(JSON.stringify([{ op: "add", path: "/metadata/labels/seen", value: "true" }]));

export async function startCatalogueWebhook(): Promise<{ readonly clientConfig: JsonObject; close(): void }> {
  let close = (): void => undefined;
  const hook = await startWebhook({ teardown: (own) => void (close = own) }, (request) => {
    hook.requests.length = 0;
    const { objects, desiredAPIVersion: apiVersion, object } = request;
    if (Array.isArray(objects))
      return {
        result: { status: "Success" },
        convertedObjects: objects.map((given: JsonObject) => ({ ...given, apiVersion })),
      };
    const { labels = {} } = Object((Object(object) as JsonObject)["metadata"]) as { labels?: JsonObject };
    return { allowed: true, ...(object !== null && labels["seen"] === undefined && { patch, patchType: "JSONPatch" }) };
  });
  return { clientConfig: hook.clientConfig, close: () => close() };
}
