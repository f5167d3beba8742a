// The table of a Scale, which shows the desired and observed replicas.
import type { Scale } from "@triarch/apimachinery";
import { sparse } from "../validation/sparse.ts";
import { ageOf, nameOf } from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

export const scaleTable: Printer = {
  columns: {
    Name: nameDescription,
    Desired: "The desired number of pods.",
    Available: "The observed number of pods.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { spec = {}, status = {} } = sparse<Scale>(object);
    return [nameOf(object), spec.replicas ?? 0, status.replicas ?? 0, ageOf(object, nowMs)];
  },
};
