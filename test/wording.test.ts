// Messages and logs use the field's words: request, response, validate, reject, in flight.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import ts from "typescript";

const root = join(import.meta.dirname, "..");
const avoided =
  /\b(ask(s|ed|ing)?|answer(s|ed|ing)?|judg(e|es|ed|ing)|anew|refus(e|es|ed|al|ing)|nobody|somebody|whoever|under way)\b/i;
/** The operating system's term, which clients match. */
const allowed = /connection refused/gi;

/** String literals with an avoided word. One without a space is a code or a key, not a message. */
function avoidedMessages(source: string): readonly string[] {
  if (!avoided.test(source)) return [];
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const text = ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node) ? node.text : "";
    if (text.includes(" ") && avoided.test(text.replace(allowed, ""))) found.push(text);
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile("source.ts", source, ts.ScriptTarget.Latest));
  return found;
}

t.test("only messages are checked", async (t) => {
  const source = '// ask it\nf("refused", "Connection Refused", "it was refused", `${a} answered`);';
  t.same(avoidedMessages(source), ["it was refused", " answered"]);
});

t.test("no message in the product uses an avoided word", async (t) => {
  const files = globSync(["{libs,apps}/*/src/**/*.ts", "libs/*/*/src/**/*.ts"], { cwd: root });
  t.ok(files.length > 0);
  const found = files.flatMap((file) =>
    avoidedMessages(readFileSync(join(root, file), "utf8")).map((text) => `${file}: ${text}`),
  );
  t.same(found, []);
});
