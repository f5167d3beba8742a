// Reads the body of a server-side apply, which is YAML or JSON.
import { JsonSyntaxError, parseJson } from "@triarch/api";
import {
  badRequest,
  documentValuesMax,
  isObject,
  type JsonObject,
  StatusError,
  workLimit,
} from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { ApiRequest } from "../request/response.ts";
import { yamlBodyText } from "./body-text.ts";
import type { FieldValidation } from "./write-options.ts";
import { YamlError, type YamlText } from "./yaml.ts";
import { readYamlBody } from "./yaml-thread.ts";

export interface Configuration {
  readonly config: JsonObject;
  /** The duplicate keys that strict validation rejects. Otherwise the last value wins. */
  readonly problem: string | undefined;
}

/** @throws StatusError 400 | 413 | 429 */
export async function readConfiguration(
  platform: Platform,
  request: ApiRequest,
  validation: FieldValidation,
): Promise<Configuration> {
  const { value, duplicates } = asJson(yamlBodyText(request.body)) ?? (await asYaml(platform, request));
  if (!isObject(value)) throw undecodable("the body must be an object");
  const problem = validation === "Ignore" ? undefined : duplicates;
  return { config: value, problem: problem === undefined ? undefined : `error strict decoding patch: ${problem}` };
}

/** Undefined where the YAML parser must decide: its flow style also starts with a brace, and it reports repeated keys. */
function asJson(text: string): YamlText | undefined {
  if (!text.trimStart().startsWith("{")) return undefined;
  try {
    const { value, duplicates } = parseJson(text, { findDuplicates: true, valuesMax: workLimit(documentValuesMax) });
    return duplicates.length > 0 ? undefined : { value, duplicates: undefined };
  } catch (error) {
    if (error instanceof JsonSyntaxError) return undefined;
    throw error;
  }
}

async function asYaml(platform: Platform, request: ApiRequest): Promise<YamlText> {
  try {
    return await readYamlBody(platform, request);
  } catch (error) {
    throw error instanceof YamlError ? undecodable(error.message) : error;
  }
}

function undecodable(why: string): StatusError {
  return new StatusError(badRequest(`error decoding patch: ${why}`));
}
