// One call of a conversion webhook. Any thread can make it.
import { apiVersionOf, ConversionError, conversionReview, readConverted, type ResourceInfo } from "@triarch/api";
import {
  exactJson,
  internalError,
  type JsonObject,
  type MutableObject,
  parseExactJson,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, utf8, utf8Text } from "@triarch/base";
import { type WebhookClient, WebhookCallError } from "../tunnel/webhook-client.ts";

const timeoutMs = 30_000;

export interface ConversionParts {
  readonly client: Pick<WebhookClient, "post">;
  readonly newUid: () => string;
}

/** `convertStored`, here or on another thread. */
export type ConvertStored = (resource: ResourceInfo, stored: readonly Uint8Array[]) => Promise<readonly Uint8Array[]>;

/** @returns the JSON of each stored object in the version of `resource` @throws StatusError 500 */
export async function convertStored(
  parts: ConversionParts,
  resource: ResourceInfo,
  stored: readonly Uint8Array[],
): Promise<readonly Uint8Array[]> {
  const custom = assertDefined(resource.custom, "only custom resources are converted by webhooks");
  const objects = stored.map((json) => custom.readStored(parseExactJson(utf8Text(json)) as JsonObject));
  return (await convertObjects(parts, resource, apiVersionOf(resource), objects)).map((made) => utf8(exactJson(made)));
}

/** @throws StatusError 500 */
export async function convertObjects(
  { client, newUid }: ConversionParts,
  { kind, custom }: ResourceInfo,
  desiredAPIVersion: string,
  objects: readonly JsonObject[],
): Promise<readonly MutableObject[]> {
  const { clientConfig, reviewVersions } = assertDefined(custom?.conversion, "the definition has a webhook");
  try {
    const request = { uid: newUid(), desiredAPIVersion, objects };
    const review = conversionReview(reviewVersions, request);
    return readConverted(await client.post(clientConfig, review, timeoutMs), request);
  } catch (error) {
    if (!(error instanceof ConversionError || error instanceof WebhookCallError)) throw error;
    const what = `conversion webhook for ${textAt(objects[0], "apiVersion")}, Kind=${kind} failed`;
    throw new StatusError(internalError(`${what}: ${error.message}`), { cause: error });
  }
}
