// The strategy of ClusterTrustBundle. Admission checks that the writer may attest for the bundle's signer.
import {
  type ClusterTrustBundle,
  decodePem,
  type FieldError,
  invalid,
  type JsonObject,
  type PemBlock,
  tooLong,
} from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import type { KindStrategy } from "../schema/strategy.ts";
import { type Errors, immutable } from "../validation/basics.ts";
import { bundleNameCheck, checkSignerName } from "../validation/signers.ts";
import { sparse } from "../validation/sparse.ts";
import { readCertificate } from "../validation/x509.ts";
import { defineStrategy, type KindRules } from "./generic.ts";

const bundleSizeBytesMax = 1024 * 1024;
const bundlePath = "spec.trustBundle";

const rules: KindRules = {
  namespaced: false,
  allowUnconditionalUpdate: false,
  metaPasses: ["object", "change"],
  selectorFields: ["spec.signerName"],
  selectorValues: (object) => ({ "spec.signerName": specOf(object).signerName }),
  validate: (object, old) => {
    const { signerName, trustBundle } = specOf(object);
    const errors: Errors = [];
    if (signerName !== "") checkSignerName(errors, "spec.signerName", signerName);
    // A stricter parser in a later release must not block the updates of a stored bundle's metadata.
    const isUnchanged = old !== undefined && specOf(old).trustBundle === trustBundle;
    return isUnchanged ? errors : [...errors, ...validateAnchors(trustBundle)];
  },
  validateChange: (next, old) => {
    const { signerName } = specOf(next);
    return signerName === specOf(old).signerName ? [] : [immutable("spec.signerName", signerName)];
  },
};

export const clusterTrustBundles: KindStrategy = {
  ...defineStrategy(rules),
  validateCreate: (object, context) => strategyOfSigner(object).validateCreate(object, context),
  validateUpdate: (next, old) => strategyOfSigner(next).validateUpdate(next, old),
};

/** Which names are valid depends on the signer. */
function strategyOfSigner(object: JsonObject): KindStrategy {
  return defineStrategy({ ...rules, nameCheck: bundleNameCheck(specOf(object).signerName) });
}

function specOf(object: JsonObject): { readonly signerName: string; readonly trustBundle: string } {
  const { signerName = "", trustBundle = "" } = sparse<ClusterTrustBundle>(object).spec ?? {};
  return { signerName, trustBundle };
}

function validateAnchors(bundle: string): readonly FieldError[] {
  if (utf8(bundle).length > bundleSizeBytesMax) return [tooLong(bundlePath, bundleSizeBytesMax)];
  const error = (text: string): FieldError => invalid(bundlePath, "<value omitted>", text);
  const blocks = decodePem(bundle);
  if (blocks.length === 0) return [error("at least one trust anchor must be provided")];
  const errors = blocks.flatMap((block, i) => {
    const problem = anchorProblem(block);
    return problem === undefined ? [] : [error(`entry ${i} ${problem}`)];
  });
  if (errors.length > 0) return errors;
  const anchors = blocks.map(({ bytes }) => bytes.toBase64());
  return [...Map.groupBy(anchors.keys(), (i) => anchors[i]).values()]
    .filter((indices) => indices.length > 1)
    .map((indices) => error(`duplicate trust anchor (indices [${indices.join(" ")}])`));
}

function anchorProblem({ label, hasHeaders, bytes }: PemBlock): string | undefined {
  if (label !== "CERTIFICATE") return `has bad block type: ${label}`;
  if (hasHeaders) return "has PEM block headers";
  const certificate = readCertificate(bytes);
  if (certificate === undefined) return "does not parse as X.509";
  return certificate.isCa ? undefined : "does not have the CA bit set";
}
