// A custom resource's schema, and an object that is created and then applied to.
import { apply, definition, definitions, post, thing, things } from "../../hostile/work/requests.ts";
import { partSeparator, remove, type SearchTarget } from "../target.ts";
import { patterns } from "./cel.ts";

export const schemas: SearchTarget = {
  name: "schemas",
  grammar: {
    input: ["«schema»⁂«value»"],
    schema: [
      '{"type":"integer"«checks»}',
      '{"type":"string"«checks»}',
      '{"x-kubernetes-preserve-unknown-fields":true«checks»}',
      '{"type":"array","items":«schema»«checks»}',
      '{"type":"array","items":{"type":"string"«checks»},"x-kubernetes-list-type":"set"}',
      '{"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":[⟦"p§"¦,⟧],"items":{"type":"object","properties":{⟦"p§":{"type":"string","default":""}¦,⟧}}}',
      '{"type":"object","properties":{"a":«schema»}«checks»}',
      '{"type":"object","properties":{⟦"p§":«schema»¦,⟧}«checks»}',
      '{"type":"object","additionalProperties":«schema»«checks»}',
    ],
    checks: [
      ...["", "", ',"default":«value»', ",«check»", ',"description":"⟦a¦⟧"', "«checks»«checks»"],
      ',"x-kubernetes-validations":[⟦{"rule":"«rule»"}¦,⟧]',
    ],
    check: [
      ...[
        '"pattern":"«pattern»"',
        '"enum":[⟦«value»¦,⟧]',
        '"required":[⟦"p§"¦,⟧]',
        '"format":"«format»"',
        '"maxLength":1',
      ],
      ...[
        '"allOf":[⟦{«check»}¦,⟧]',
        '"anyOf":[⟦{«check»}¦,⟧]',
        '"oneOf":[⟦{«check»}¦,⟧]',
        '"not":{«check»}',
        '"multipleOf":0.7',
      ],
    ],
    format: ["hostname", "email", "uri", "duration", "date-time", "byte", "cidr", "isbn", "creditcard", "rgbcolor"],
    rule: ["true", "self == self", "self == oldSelf", "⟦true¦&&⟧", "dyn(self) != §"],
    value: ["§", "{}", '"a§"', '"⟦«letter»¦⟧"', "[⟦«value»¦,⟧]", '{"a":«value»}', '{⟦"p§":«value»¦,⟧}'],
    letter: ["a", "1", "a.", " ", "1s", "é"],
    ...patterns,
  },
  lengthMax: 200_000,
  requests: (text, id) => {
    const [schema = "", value = ""] = text.replaceAll("\\", "\\\\").split(partSeparator);
    const filled = (outer: unknown, inner: string): string => JSON.stringify(outer).replace('"HOLE"', () => inner);
    const object = filled(thing(id, "HOLE"), value);
    return [
      post(definitions, filled(definition(id, "HOLE"), schema)),
      post(things(id), object),
      apply(`${things(id)}/t`, "m&force=true", object),
    ];
  },
  cleanUp: (id) => [remove(`${definitions}/things.${id}.test`)],
};
