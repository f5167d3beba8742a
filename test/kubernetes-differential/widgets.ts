// An invented kind, as a release's OpenAPI would describe it.
import type { JsonObject } from "@triarch/apimachinery";
import { shapesOf } from "../../tools/kubernetes/compare/generate/shapes.ts";

const reference = (name: string): JsonObject => ({ allOf: [{ $ref: `#/components/schemas/${name}` }] });
const string = { type: "string" };
const parts = { type: "array", items: reference("v1.Part") };

export const widgetDefinitions: ReadonlyMap<string, JsonObject> = new Map<string, JsonObject>([
  [
    "v1.Widget",
    {
      "x-kubernetes-group-version-kind": [{ group: "example.com", version: "v1", kind: "Widget" }],
      required: ["spec"],
      properties: {
        apiVersion: string,
        kind: string,
        metadata: reference("v1.ObjectMeta"),
        spec: reference("v1.WidgetSpec"),
        status: reference("v1.WidgetStatus"),
      },
    },
  ],
  ["v1.ObjectMeta", { properties: { name: string, labels: { type: "object", additionalProperties: string } } }],
  [
    "v1.WidgetSpec",
    { required: ["size"], properties: { size: { type: "integer", format: "int32" }, schedule: string, parts } },
  ],
  ["v1.Part", { required: ["mode"], properties: { mode: { type: "string", enum: ["Fast", "Slow"] }, parts } }],
  ["v1.WidgetStatus", { properties: { phase: string } }],
]);

export const widgetShapes = shapesOf(widgetDefinitions);

export const widget: JsonObject = {
  apiVersion: "example.com/v1",
  kind: "Widget",
  metadata: { name: "w" },
  spec: { size: 1 },
};
