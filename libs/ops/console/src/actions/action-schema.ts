import * as z from "zod";
import type { Action } from "@triarch/console-model";
import { fixedPoint, name, text } from "../cluster/schemas.ts";

const replicasMax = 100_000;

export const actionSchema: z.ZodType<Action> = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("moveLeader"), server: name }),
  z.object({ kind: z.literal("maintenance"), host: name, isOn: z.boolean() }),
  z.object({ kind: z.literal("cordon"), node: name, isOn: z.boolean() }),
  z.object({ kind: z.literal("drain"), node: name }),
  z.object({
    kind: z.literal("scale"),
    resource: z.enum(["deployments", "statefulsets"]),
    namespace: name,
    name,
    replicas: z.int().min(0).max(replicasMax),
  }),
  z.object({ kind: z.literal("drill"), name }),
  z.object({
    kind: z.literal("save"),
    file: text.regex(/^\w[\w.-]*\.db$/, "use a file name that ends in .db, without a folder"),
  }),
  z.object({ kind: z.literal("restore"), namespace: name, point: fixedPoint }),
]);
