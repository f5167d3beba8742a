import t from "tap";
import * as z from "zod/mini";
import { parseYaml } from "../src/index.ts";
import { validate } from "../src/schema.ts";

const schema = z.strictObject({ keys: z.array(z.strictObject({ name: z.string(), mode: z.enum(["a", "b"]) })) });

t.test("each problem names the file, the field and the remedy, and no value", async (t) => {
  t.same(validate(schema, parseYaml("keys: []", "f"), "f"), { keys: [] });
  const document = parseYaml("keys: [{ mode: SECRET, secret:SECRET }]\nkey: SECRET", "f", { keepNulls: true });
  const message = [
    "f: keys[0].name: is missing; add it",
    "f: keys[0].mode: must be one of a, b",
    'f: keys[0]["secret:..."]: unknown field; use name, mode',
    "f: key: unknown field; use keys",
  ].join("\n");
  t.throws(() => validate(schema, document, "f"), { message, failure: { code: "invalid" } });
});
