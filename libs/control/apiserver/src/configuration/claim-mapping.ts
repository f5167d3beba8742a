// The rules of one JWT issuer: which claims a token must have, how they become a user, and which users are accepted.
import * as z from "zod/mini";
import { dns1123Subdomain, type JsonObject, type JsonValue, ownField } from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";
import { type CelType, dyn, listOf as celList, mapOf, simple, structType } from "@triarch/cel";
import { compileExpression, type Expression, type Variable } from "./expressions.ts";
import { listOf, nonEmptyString, optionalString, parsed, unique } from "./schema-parts.ts";

const string = simple("string");
const userFields = new Map([
  ["username", string],
  ["uid", string],
  ["groups", celList(string)],
  ["extra", mapOf(string, celList(string))],
]);
const claimsVariable: Variable = { name: "claims", type: mapOf(string, dyn) };
const userVariable: Variable = {
  name: "user",
  type: structType("kubernetes.UserInfo", (name) => userFields.get(name)),
};
const credentialIdKey = "authentication.kubernetes.io/credential-id";
const eitherSource = "set either claim or expression";

function expression(variable: Variable, ...resultKinds: readonly CelType["kind"][]) {
  return parsed(nonEmptyString, (text, reject) => {
    const evaluate = compileExpression(text, variable, resultKinds);
    return typeof evaluate === "string" ? reject(evaluate) : { text, evaluate };
  });
}

/** A value of the token: a claim with a prefix, or an expression. */
interface Source {
  /** Empty for an expression. */
  readonly claim: string;
  readonly prefix: string;
  /** The source of the expression; empty for a claim. */
  readonly text: string;
  readonly evaluate: Expression;
}

function claimSource(claim: string, prefix = ""): Source {
  return { claim, prefix, text: "", evaluate: (claims) => ownField(claims, claim) ?? null };
}

function prefixedSource(...resultKinds: readonly CelType["kind"][]) {
  const fields = {
    claim: optionalString,
    prefix: z.optional(z.string()),
    expression: z.optional(expression(claimsVariable, ...resultKinds)),
  };
  return parsed(z.strictObject(fields), ({ claim, prefix, expression: given }, reject): Source | undefined => {
    if (given !== undefined && claim !== "") return reject(eitherSource);
    if (claim === "") {
      if (prefix !== undefined) return reject("needs claim; an expression adds its own prefix", "prefix");
      return given && { claim, prefix: "", ...given };
    }
    return prefix === undefined ? reject('is required with claim; "" adds none', "prefix") : claimSource(claim, prefix);
  });
}

const uidSource = parsed(
  z.strictObject({ claim: optionalString, expression: z.optional(expression(claimsVariable, "string")) }),
  ({ claim, expression: given }, reject): Source | undefined => {
    if (claim === "") return given && { claim, prefix: "", ...given };
    return given === undefined ? claimSource(claim) : reject(eitherSource);
  },
);

const extraKey = z.string().check(
  z.refine((key) => {
    const domain = /^([^/]+)\/[a-z\d/\-._~%!$&'()*+,;=:]+$/.exec(key)?.[1] ?? "";
    return dns1123Subdomain(domain).length === 0 && !/(^|\.)(k8s|kubernetes)\.io$/.test(domain);
  }, "must be a lower-case path such as example.org/team, outside k8s.io and kubernetes.io"),
);

export const claimMappings = z.strictObject({
  username: parsed(prefixedSource("string"), (source, reject) => source ?? reject(eitherSource)),
  groups: z.optional(prefixedSource("string", "list", "null_type")),
  uid: z.optional(uidSource),
  extra: listOf(
    z.strictObject({ key: extraKey, valueExpression: expression(claimsVariable, "string", "list", "null_type") }),
  ).check(unique(({ key }) => key, "key")),
});

interface Rule {
  readonly text: string;
  readonly evaluate: Expression;
  readonly message: string;
}

export const claimRule = parsed(
  z.strictObject({
    claim: optionalString,
    requiredValue: optionalString,
    expression: z.optional(expression(claimsVariable, "bool")),
    message: optionalString,
  }),
  ({ claim, requiredValue, expression: given, message }, reject): Rule => {
    if ((claim === "") === (given === undefined)) return reject(eitherSource);
    if (given !== undefined) {
      return requiredValue === ""
        ? { ...given, message }
        : reject("cannot be combined with expression", "requiredValue");
    }
    if (message !== "") return reject("cannot be combined with claim", "message");
    const evaluate: Expression = (claims) => ownField(claims, claim) === requiredValue;
    return { text: "", evaluate, message: `required claim ${claim} does not match` };
  },
);

export const userRule = parsed(
  z.strictObject({ expression: expression(userVariable, "bool"), message: optionalString }),
  ({ expression: given, message }): Rule => ({ ...given, message }),
);

interface IssuerRules {
  readonly claimValidationRules: readonly Rule[];
  readonly claimMappings: z.output<typeof claimMappings>;
  readonly userValidationRules: readonly Rule[];
}

/** Many providers let a user type any address, so an expression that names users by it must check it. */
export function mapsUnverifiedEmail({
  claimMappings: { username, extra },
  claimValidationRules,
}: IssuerRules): boolean {
  const others = [...extra.map(({ valueExpression }) => valueExpression), ...claimValidationRules];
  const usesEmail = /\bclaims\s*(\.\??\s*email\b|\[\??\s*["']email["'])/.test(username.text);
  return usesEmail && ![username, ...others].some(({ text }) => text.includes("email_verified"));
}

/** @returns a function that throws an Error for claims that are rejected */
export function userMapper(rules: IssuerRules): (claims: JsonObject) => UserInfo {
  const { username, groups, uid, extra: extraMappings } = rules.claimMappings;
  return (claims) => {
    enforce(rules.claimValidationRules, claims);
    const name = stringOf(username, claims, "username");
    if (name === "") throw new Error("the username is empty");
    if (username.claim === "email" && "email_verified" in claims && claims["email_verified"] !== true) {
      throw new Error("email not verified");
    }
    const extra: Record<string, readonly string[]> = {};
    if (typeof claims["jti"] === "string" && claims["jti"] !== "") extra[credentialIdKey] = [`JTI=${claims["jti"]}`];
    for (const { key, valueExpression } of extraMappings) {
      const values = stringsOf(valueExpression.evaluate(claims), key);
      if (values.length > 0) extra[key] = values;
    }
    const user = {
      name: username.prefix + name,
      uid: uid === undefined ? "" : stringOf(uid, claims, "uid"),
      groups:
        groups === undefined ? [] : stringsOf(groups.evaluate(claims), "groups").map((group) => groups.prefix + group),
    };
    enforce(rules.userValidationRules, { username: user.name, uid: user.uid, groups: user.groups, extra });
    return Object.keys(extra).length === 0 ? user : { ...user, extra };
  };
}

function enforce(rules: readonly Rule[], variable: JsonObject): void {
  for (const { text, evaluate, message } of rules) {
    if (evaluate(variable) !== true) throw new Error(message || `validation expression '${text}' failed`);
  }
}

function stringOf({ evaluate }: Source, claims: JsonObject, field: string): string {
  const value = evaluate(claims);
  if (typeof value !== "string") throw new Error(`the ${field} is missing or is not a string`);
  return value;
}

/** Null and empty strings mean no value. */
function stringsOf(value: JsonValue, field: string): readonly string[] {
  const values: readonly unknown[] = [value ?? []].flat();
  if (!values.every((item) => typeof item === "string"))
    throw new Error(`${field} must be a string or a list of strings`);
  return values.filter((item) => item !== "");
}
