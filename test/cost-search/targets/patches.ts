// All four kinds of patches, on a pod template that is generated with them.
import { apply, patch, post } from "../../hostile/work/requests.ts";
import { partSeparator, remove, type SearchTarget } from "../target.ts";

const templates = "/api/v1/namespaces/default/podtemplates";
const env = "/template/spec/containers/0/env";

export const patches: SearchTarget = {
  name: "patches",
  grammar: {
    input: [
      "strategic-merge⁂«object»⁂«strategic»",
      "merge⁂«object»⁂«object»",
      "json⁂«object»⁂[«operations»]",
      "apply⁂«object»⁂«object»",
    ],
    object: [
      '{"apiVersion":"v1","kind":"PodTemplate","metadata":{"name":"NAME",«metadata»},"template":{"spec":{"containers":[«containers»]}}}',
    ],
    metadata: [
      '"labels":{⟦"«name»":"v"¦,⟧}',
      '"finalizers":[⟦"a.b/«name»"¦,⟧]',
      '"ownerReferences":[⟦{"apiVersion":"v1","kind":"K","name":"o","uid":"«name»"}¦,⟧]',
      '"managedFields":[⟦{"manager":"«name»","operation":"«operation»","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":«fields»}¦,⟧]',
    ],
    operation: ["Apply", "Update"],
    fields: [
      ...["{}", '{"f:«name»":«fields»}', '{⟦"f:«name»":«fields»¦,⟧}', '{"f:metadata":{"f:labels":«fields»}}'],
      '{"f:template":{"f:spec":{"f:containers":{"k:{\\"name\\":\\"a0\\"}":{"f:env":{⟦"k:{\\"name\\":\\"«name»\\"}":«fields»¦,⟧}}}}}}',
    ],
    name: ["a§", "a§", "b§", "a0", "⟦a¦⟧§"],
    containers: ['{"name":"a0","image":"i",«list»}', '⟦{"name":"«name»","image":"i",«list»}¦,⟧'],
    list: ['"env":[⟦{"name":"«name»"}¦,⟧]', '"args":[⟦"«name»"¦,⟧]', '"ports":[⟦{"containerPort":1§}¦,⟧]'],
    strategic: [
      "«object»",
      '{"metadata":{"$deleteFromPrimitiveList/finalizers":[⟦"a.b/«name»"¦,⟧],"$setElementOrder/finalizers":[⟦"a.b/«name»"¦,⟧]}}',
      '{"template":{"spec":{"containers":[⟦{"name":"«name»",«directive»}¦,⟧]}}}',
      '{"template":{"spec":{"$setElementOrder/containers":[⟦{"name":"«name»"}¦,⟧],"containers":[«containers»]}}}',
    ],
    directive: [
      ...[
        "«list»",
        '"$patch":"delete"',
        '"$retainKeys":["name",⟦"«name»"¦,⟧]',
        '"env":[⟦{"name":"«name»","$patch":"delete"}¦,⟧]',
      ],
      ...['"$setElementOrder/env":[⟦{"name":"«name»"}¦,⟧]', "«directive»,«directive»"],
    ],
    operations: ["«step»", "⟦«step»¦,⟧", "«operations»,«operations»"],
    step: [
      ...['{"op":"add","path":"«path»","value":«value»}', '{"op":"test","path":"«path»","value":«value»}'],
      ...[
        '{"op":"copy","from":"«path»","path":"«path»"}',
        '{"op":"move","from":"«path»","path":"«path»"}',
        '{"op":"remove","path":"«path»"}',
      ],
    ],
    path: ["", "/x", "/x§", "/x/0", "/x/-", "/x⟦/a¦⟧", "/template", "/metadata/labels/a§", env, `${env}/0`, `${env}/-`],
    value: ["1", '{"name":"a"}', '{"a":«value»}', "[⟦«value»¦,⟧]", '"⟦a¦⟧"'],
  },
  lengthMax: 200_000,
  requests: (text, id) => {
    const [type, object = "", body = ""] = text.replaceAll("NAME", id).split(partSeparator);
    const path = `${templates}/${id}`;
    const isPlain = type === "json" || type === "merge" || type === "strategic-merge";
    return [post(templates, object), isPlain ? patch(path, type, body) : apply(path, "m&force=true", body)];
  },
  cleanUp: (id) => [
    patch(`${templates}/${id}`, "merge", { metadata: { finalizers: null } }),
    remove(`${templates}/${id}`),
  ],
};
