// Reads an AuthenticationConfiguration: JWT issuers, and the paths that anonymous clients may request.
import { X509Certificate } from "node:crypto";
import * as z from "zod/mini";
import { readYamlFile, validate } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import type { AuthenticationConfiguration } from "../identity/configured-tokens.ts";
import { claimMappings, claimRule, mapsUnverifiedEmail, userMapper, userRule } from "./claim-mapping.ts";
import { configApiVersion, listOf, nonEmptyString, optionalString, parsed, unique } from "./schema-parts.ts";

const issuersMax = 64;

const httpsUrl = z.string().check(
  z.refine((text) => {
    const url = URL.parse(text);
    return url?.protocol === "https:" && url.username + url.password + url.search + url.hash === "";
  }, "must be an https URL without credentials, query or fragment"),
);

const withoutSlashes = (url: string): string => url.replace(/\/+$/, "");

const issuer = z
  .strictObject({
    url: httpsUrl,
    discoveryURL: z.optional(httpsUrl),
    certificateAuthority: optionalString.check(
      z.refine(isEmptyOrCertificate, "must hold PEM certificates, not a path"),
    ),
    audiences: z.array(nonEmptyString).check(z.minLength(1, "must have at least one audience")),
    audienceMatchPolicy: z.optional(z.literal("MatchAny")),
  })
  .check(
    z.refine(({ audiences, audienceMatchPolicy }) => audiences.length < 2 || audienceMatchPolicy !== undefined, {
      path: ["audienceMatchPolicy"],
      error: "must be MatchAny for several audiences",
    }),
    z.refine(({ url, discoveryURL = "" }) => withoutSlashes(url) !== withoutSlashes(discoveryURL), {
      path: ["discoveryURL"],
      error: "must differ from url; it is the full URL of the discovery document",
    }),
  );

const authenticator = parsed(
  z.strictObject({
    issuer,
    claimValidationRules: listOf(claimRule),
    claimMappings,
    userValidationRules: listOf(userRule),
  }),
  (given, reject) => {
    if (mapsUnverifiedEmail(given)) {
      const where = "this expression, an extra mapping or a claim validation rule";
      reject(
        `uses claims.email, so ${where} must use claims.email_verified`,
        "claimMappings",
        "username",
        "expression",
      );
    }
    return {
      issuerUrl: given.issuer.url,
      discoveryUrl: given.issuer.discoveryURL,
      caPem: given.issuer.certificateAuthority || undefined,
      audiences: given.issuer.audiences,
      userOf: userMapper(given),
    };
  },
);

const anonymous = z
  .strictObject({
    enabled: z._default(z.boolean(), false),
    conditions: listOf(z.strictObject({ path: z.string().check(z.startsWith("/", "must begin with /")) })),
  })
  .check(
    z.refine(({ enabled, conditions }) => enabled || conditions.length === 0, {
      path: ["conditions"],
      error: "needs enabled: true",
    }),
  );

export function fileSchema(serviceAccountIssuer: string) {
  const foreign = authenticator.check(
    z.refine(({ issuerUrl }) => issuerUrl !== serviceAccountIssuer, {
      path: ["issuer", "url"],
      error: "must differ from the issuer of service account tokens",
    }),
  );
  return z.strictObject({
    apiVersion: configApiVersion,
    kind: z.literal("AuthenticationConfiguration"),
    jwt: listOf(foreign).check(
      z.maxLength(issuersMax, `must have at most ${issuersMax} issuers`),
      unique(({ issuerUrl }) => issuerUrl, "issuer", "url"),
    ),
    anonymous: z.optional(anonymous),
  });
}

/** @throws ConfigFileError */
export async function readAuthenticationFile(
  platform: Platform,
  file: string,
  serviceAccountIssuer: string,
): Promise<AuthenticationConfiguration> {
  const { jwt, anonymous: given } = validate(
    fileSchema(serviceAccountIssuer),
    await readYamlFile(file, { platform }),
    file,
  );
  const isUnrestricted = given === undefined || (given.enabled && given.conditions.length === 0);
  return { issuers: jwt, anonymousPaths: isUnrestricted ? undefined : given.conditions.map(({ path }) => path) };
}

function isEmptyOrCertificate(pem: string): boolean {
  try {
    return pem === "" || new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}
