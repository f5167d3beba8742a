import t from "tap";
import { parseDocument, visit } from "yaml";
import { systemPlatform as platform } from "@triarch/platform";
import { findRepeatedKey, parseYaml, readUserFile, readYamlFile } from "../src/index.ts";

const text = "a: True\nb: ~\nc: null\nd:\ne: [1, null]\n";

t.test("the ways in which a file is saved do not change its meaning", async (t) => {
  const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
  const forms = [text, `---\n${text}---\n`, `${text}---\n# end\n`, `${text}...\n`, `\ufeff${text}`, utf16];
  for (const form of [...forms, text.replaceAll("\n", "\r\n"), Buffer.from(utf16).swap16()]) {
    t.strictSame(parseYaml(form, "f"), { a: true, e: [1, null] });
  }
  t.strictSame(parseYaml("{ a: , b: 1 }", "f"), { b: 1 });
  for (const empty of ["", "# nothing\n", "---\n---\n"]) t.equal(parseYaml(empty, "f"), undefined);
});

t.test("options", async (t) => {
  const typed = parseYaml("a: 0600\nb: &b [1.10, True]\nc: ~\nd: *b", "f", { scalarsAsTyped: true, keepNulls: true });
  t.strictSame(typed, { a: "0600", b: ["1.10", "True"], c: null, d: ["1.10", "True"] });
  t.strictSame(parseYaml("a: 1\na: 2", "f", { allowDuplicateKeys: true }), { a: 2 });
});

t.test("an error names the file and the remedy, and quotes nothing", async (t) => {
  const cases = [
    ["a: 1\na: SECRET", /^f: not valid YAML at line 2, column 1: the key is repeated; keep one$/],
    ["a: SECRET\n---\nb: 2", /^f: has 2 YAML documents; remove/],
    ["a: 1\nb: { c:SECRET }", /^f: a key at line 2 has no value; write/],
    ["a: *SECRET", /^f: .*quote values that begin with \*$/],
    ['a: "SECRET', /^f: not valid YAML at line 1.*is missing$/],
    [Buffer.from("a: SECRET\xe9", "latin1"), /save it as UTF-8$/],
  ] as const;
  for (const [content, message] of cases) {
    const error = t.throws(() => parseYaml(content, "f"), { message, failure: { code: "syntax" } });
    t.notMatch((error as Error).message, "SECRET");
  }
  await t.rejects(readYamlFile(`${t.testdir()}/absent`, { platform }), {
    failure: { code: "unreadable" },
    message: /ENOENT/,
  });
});

t.test("no value is emptied or changed by the way in which it was typed", async (t) => {
  const typed = (content: string) => parseYaml(content, "f", { scalarsAsTyped: true, keepNulls: true });
  t.strictSame(typed("a: !Secret1\nb: &Secret2 # mine\nc: &c\nd: *c\ne: !!str 1\nf: 'x\u00a0'\ng: x\u00a0y"), {
    a: "!Secret1",
    b: "&Secret2",
    c: null,
    d: null,
    e: "1",
    f: "x\u00a0",
    g: "x\u00a0y",
  });
  for (const value of ["!SECRET x", "! SECRET", "!!SECRET"])
    t.throws(() => typed(`a: 1\nb: ${value}`), /^f: a value at line 2 begins with !, [a-z YAML;]+$/, value);
  t.throws(() => parseYaml("a: !Secret1", "f"), /begins with !/);
  for (const content of ["a:\n\u00a0\u00a0b: 1", "a: 1\nb:\u00a02", "a: 1\nb: x\u00a0", "a:\n-\u00a0x"])
    t.throws(() => typed(content), /line 2 has a non-breaking space/, content);
  t.throws(() => typed("```yaml\na: 1\n```\n"), /line 1 is a Markdown fence/);
  t.throws(() => typed("a: {b: 1, 'b': 2}"), /line 1, column 11: the key is repeated/);
  t.strictSame(typed("a: &a {x: 1}\nb: {<<: *a, <<: {y: 2}}"), { a: { x: "1" }, b: { x: "1", y: "2" } });
});

t.test("a file past its size is not parsed", async (t) => {
  const folder = t.testdir({ fits: "[".repeat(1024), large: "[".repeat(1025) });
  t.equal((await readUserFile(`${folder}/fits`, { platform, bytesMax: 1024 })).length, 1024);
  const tooLarge = { failure: { code: "tooLarge" } };
  for (const file of [`${folder}/large`, "/dev/zero"])
    await t.rejects(readUserFile(file, { platform, bytesMax: 1024 }), { ...tooLarge, message: "larger than 1 KiB" });
  t.throws(() => parseYaml("[".repeat(4 * 2 ** 20 + 1), "f"), { ...tooLarge, message: "larger than 4 MiB" });
});

t.test("the search for a repeated key reads each key a fixed number of times", async (t) => {
  const document = parseDocument(Array.from({ length: 100 }, (_, key) => `k${key}: 1\n`).join(""));
  let readCount = 0;
  visit(document, {
    Scalar(_key, node) {
      const { value } = node;
      Object.defineProperty(node, "value", { get: () => ((readCount += 1), value) });
    },
  });
  t.equal(findRepeatedKey(document), undefined);
  t.ok(readCount <= 300, `${readCount} reads`);
});
