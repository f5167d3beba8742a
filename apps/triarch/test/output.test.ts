import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import t from "tap";
import { parse } from "yaml";
import { printableJson, renderTable, version } from "@triarch/reporting";
import { printableYaml } from "../src/output/printable-yaml.ts";

const pieces = [
  "a",
  " ",
  "\n",
  "\r",
  "\t",
  "\u001b[2J",
  "\u009b",
  "\u007f",
  "\u0085",
  "\u202e",
  "\u2028",
  "é",
  "\\",
  '"',
];
const text = fc.array(fc.constantFrom(...pieces)).map((parts) => parts.join(""));
const hasControls = (output: string) => /[\p{Cc}\p{Zl}\p{Bidi_Control}]/u.test(output.replaceAll("\n", ""));

t.test("no cell adds a row or reaches the terminal as a control", async (t) => {
  const property = fc.property(text, (cell) => {
    const table = renderTable(["A", "B"], [[cell, "b"]]);
    return table.split("\n").length === 2 && !hasControls(table);
  });
  await t.resolves(fc.assert(property, { seed: 1 }));
  t.equal(
    renderTable(["A", "B"], [[{ text: "x\n", colour: (cell) => `<${cell}>` }, "b"]]),
    "A         B\n<x\\u000a>   b",
  );
});

t.test("JSON and YAML have no controls and keep their values", async (t) => {
  const property = fc.property(text, text, (key, value) => {
    const [json, yaml] = [printableJson({ [key]: value }), printableYaml({ [key]: value })];
    const read = [JSON.parse(json), parse(`${yaml}\n`, { version: "1.1" })] as Record<string, string>[];
    return !hasControls(json + yaml) && read.every((document) => document[key] === value);
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 500 }));
});

t.test("--version is the package's version", async (t) => {
  t.match(JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8")), { version });
});
