// CEL: any expression, which is compiled, and well-typed rules of a custom resource, which are also evaluated.
import { definition, definitions, list, map, post, thing, things } from "../../hostile/work/requests.ts";
import type { Grammar } from "../grammar.ts";
import { remove, type SearchTarget } from "../target.ts";

export const patterns: Grammar = {
  pattern: [
    ...["a", ".", "[a-z]", "[^b]", "[[:alpha:]]", "^", "$", "⟦a¦⟧", "(⟦a§¦|⟧)", "(?i:[⟦b-c¦⟧])", "[⟦\\pL\\PN¦⟧]"],
    ...["«pattern»«pattern»", "(«pattern»|«pattern»)", "(«pattern»)*", "(«pattern»)+?", "(«pattern»)?"],
    ...["(«pattern»){30}", "(«pattern»){0,900}", "(?i:«pattern»)", "⟦«pattern»¦⟧"],
  ],
};

const anyExpression: Grammar = {
  input: ["size([«any»]) == 1", "size(«chain») == 1"],
  chain: ["[«leaf»]", "«chain».«macro»", "«chain».«macro»", "«chain».«macro»"],
  macro: ["map(x, «body»)", "filter(x, «body» != null)", "transformList(y, x, «body»)", "transformMap(y, x, «body»)"],
  body: [
    "«name»",
    "[«body»]",
    "[«name», «name»]",
    "{«name»: «name»}",
    "{1: «body»}",
    "«name» + «name»",
    "type(«body»)",
    "«any»",
  ],
  name: ["x", "x", "x", "1"],
  leaf: ["1", "'a'", "[]", "{}"],
  any: [
    ...["x", "x", "x", "y", "1", "'a'", "[]", "{}", "[1]", "device.attributes", "optional.none()"],
    ...[
      "[«any»]",
      "[«any», «any»]",
      "[⟦«any»¦,⟧]",
      "{«any»: «any»}",
      "{⟦§: «any»¦,⟧}",
      "«any»[«any»]",
      "«any».a",
      "«any».?a",
    ],
    ...["(«any» + «any»)", "(«any» == «any»)", "(«any» in «any»)", "(true ? «any» : «any»)", "(⟦«any»¦&&⟧)"],
    ...["dyn(«any»)", "type(«any»)", "optional.of(«any»)", "«any».flatten()", "'a'.matches(r'«pattern»')"],
    ...["«any».map(x, «any»)", "«any».filter(x, «any»)", "«any».all(y, «any»)", "«any».sortBy(x, «any»)"],
    ...["«any».transformMap(y, x, «any»)", "«any».transformList(y, x, «any»)", "«any».optMap(x, «any»)"],
    ...["cel.bind(x, «any», «any»)", "cel.bind(y, «any», «any»)"],
  ],
  ...patterns,
};

export const claimSelectors: SearchTarget = {
  name: "cel-compilation",
  grammar: anyExpression,
  lengthMax: 10 * 1024,
  requests: (expression) => {
    const exactly = { deviceClassName: "g", selectors: [{ cel: { expression } }] };
    const claim = { metadata: { name: "c" }, spec: { devices: { requests: [{ name: "r", exactly }] } } };
    return [post("/apis/resource.k8s.io/v1/namespaces/default/resourceclaims?dryRun=All", claim)];
  },
};

const typedExpression: Grammar = {
  input: ["[1].all(x, «bool»)", "self.l.all(x, «bool» || true)", "self.l.filter(x, «bool»).size() >= 0"],
  bool: [
    ...[
      "true",
      "has(self.s)",
      "(«bool» && «bool»)",
      "(⟦«bool»¦&&⟧)",
      "!«bool»",
      "(«int» < «int»)",
      "(«text» < «text»)",
    ],
    ...[
      "(«list» == «list»)",
      "(dyn(«int») in «list»)",
      "(«text» in self.m)",
      "«list».all(y, «bool»)",
      "self.m.exists(k, «bool»)",
    ],
    ...["«text».contains(«text»)", "«text».matches(r'«pattern»')", "«text».matches(«text»)", "«text».endsWith(«text»)"],
    ...[
      "isURL(«text»)",
      "isQuantity(«text»)",
      "isSemver(«text», true)",
      "isCIDR(«text»)",
      "sets.equivalent(«list», «list»)",
    ],
    ...[
      "format.dns1123Subdomain().validate(«text»).hasValue()",
      "(duration(«text») > duration('1s'))",
      "(self == self)",
    ],
  ],
  int: [
    ...[
      "x",
      "1",
      "size(self.m)",
      "size(«text»)",
      "size(«list»)",
      "int(«text»)",
      "(«int» + «int»)",
      "«text».indexOf(«text»)",
    ],
    ...[
      "«text».lastIndexOf(«text»)",
      "timestamp(«int»).getHours('Asia/Tokyo')",
      "size({⟦§: «int»¦,⟧})",
      "size({«text»: 1})",
    ],
    ...["size(«list».transformMap(i, y, «int»))", "size(bytes(«text»))", "size(url('/?' + «text»).getQuery())"],
  ],
  text: [
    ...[
      "self.s",
      "self.d",
      "'a'",
      "''",
      "'⟦a¦⟧'",
      "(«text» + «text»)",
      "«text».replace(«text», «text»)",
      "«text».upperAscii()",
    ],
    ...["«text».substring(1)", "«text».trim()", "«text».charAt(1)", "strings.quote(«text»)", "string(«int»)"],
    ...[
      "'%s'.format([«list»])",
      "'%x'.format([«text»])",
      "«text».split(«text»).join(«text»)",
      "«text».find(r'«pattern»')",
    ],
  ],
  list: [
    ...[
      "dyn(self.l)",
      "dyn([1])",
      "dyn([⟦«int»¦,⟧])",
      "dyn([«list», «list»])",
      "dyn(«list» + «list»)",
      "dyn(«text».split(''))",
    ],
    ...["dyn(«list».map(y, «int»))", "dyn(«list».map(y, «text»))", "dyn(«list».map(y, [y, y]))", "dyn(«list».sort())"],
    ...[
      "dyn(«list».distinct())",
      "dyn(«list».flatten(9))",
      "dyn(«list».reverse())",
      "dyn(«text».findAll(r'«pattern»'))",
    ],
  ],
  ...patterns,
};

const text = { type: "string", maxLength: 20_000 };
const properties = {
  s: text,
  d: text,
  l: { type: "array", maxItems: 200, items: { type: "integer" } },
  m: { type: "object", maxProperties: 500, additionalProperties: { type: "integer" } },
};
const spec = { s: "a".repeat(20_000), d: "1".repeat(20_000), l: list(200, (i) => i), m: map(500, 1) };

export const ruleEvaluation: SearchTarget = {
  name: "cel-evaluation",
  grammar: typedExpression,
  lengthMax: 100_000,
  requests: (rule, id) => [
    post(definitions, definition(id, { type: "object", properties, "x-kubernetes-validations": [{ rule }] })),
    post(`${things(id)}?dryRun=All`, thing(id, spec)),
  ],
  cleanUp: (id) => [remove(`${definitions}/things.${id}.test`)],
};
