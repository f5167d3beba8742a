// JSON inside of texts: values of secrets, annotations. What is wrong with it is said in the words of Go's decoder.
import { isNumeric, type JsonValue, parseUntrustedJson } from "@triarch/apimachinery";
import { JsonSyntaxError, scanJson } from "../structure/json-scanner.ts";

export type EmbeddedJson =
  | { readonly value: JsonValue; readonly problem?: undefined }
  | { readonly value?: undefined; readonly problem: string };

/** @param goType how Go calls what the text is read into; `null` will do for anything */
export function readEmbeddedJson(text: string, wanted: "object" | "array", goType: string): EmbeddedJson {
  let value: JsonValue;
  try {
    value = parseUntrustedJson(text) as JsonValue;
  } catch (error) {
    return { problem: syntaxErrorText(text) ?? String(error) };
  }
  const type = Array.isArray(value) ? "array" : isNumeric(value) ? "number" : typeof value;
  if (value === null || type === wanted) return { value };
  return { problem: `json: cannot unmarshal ${type === "boolean" ? "bool" : type} into Go value of type ${goType}` };
}

function syntaxErrorText(text: string): string | undefined {
  try {
    scanJson(text, false);
    return undefined;
  } catch (error) {
    return error instanceof JsonSyntaxError ? error.message : undefined;
  }
}
