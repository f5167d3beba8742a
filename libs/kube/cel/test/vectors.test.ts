// CEL's official conformance vectors. Each one passes, needs a feature that Kubernetes does not enable, or is listed as a
// difference. A listed difference that passes fails the test too.
import { tests } from "@bufbuild/cel-spec/testdata/conformance.js";
import t from "tap";
import { type Vector, vectorFailure } from "./vectors.ts";

/** Vectors that are not run, by reason. */
const exclusions: Readonly<Record<string, (path: string, vector: Vector) => boolean>> = {
  "Kubernetes does not enable the extension": (path) => /^(math|block|encoders)_ext\//.test(path),
  "protobuf messages and enums are not supported": (_path, vector) =>
    /TestAllTypes|TestRequired|(protobuf\.\w+|Value)\{|objectValue|GlobalEnum/.test(JSON.stringify(vector)),
  "Kubernetes sets no container": (path) => path.startsWith("namespace/namespace/"),
  "there is no value to compare": (_path, vector) => vector.checkOnly === true,
};

/** Vectors that run and give another result, by reason. */
const differences: Readonly<Record<string, readonly string[]>> = {
  "the vector skips the type check, which always runs here and rejects it": [
    "self_eval_unbound_lookup",
    "indexof_ternary_invalid_arguments",
    "replace_quaternary_invalid_argument",
    "split_ternary_invalid_argument",
    "substring_ternary_invalid_argument",
  ],
  "`dyn` is an identifier, so that stored rules that use it keep working": ["dyn_no_denotation"],
  "as in Kubernetes, selecting a field of an optional scalar gives none": [
    "map_null_entry_no_such_key",
    "map_present_key_invalid_field",
  ],
  "as in Kubernetes, searching past the end of a string gives -1": ["indexof_out_of_range", "lastindexof_out_of_range"],
};

const vectors = (tests.suites ?? []).flatMap((file) =>
  (file.suites ?? []).flatMap((section) =>
    (section.tests ?? []).map(({ original }) => ({ path: `${file.name}/${section.name}/`, vector: original })),
  ),
);

t.test("only the listed vectors differ", async (t) => {
  const included = vectors.filter(
    ({ path, vector }) => !Object.values(exclusions).some((excludes) => excludes(path, vector)),
  );
  const failed = included.filter(({ vector }) => vectorFailure(vector) !== undefined);
  t.ok(included.length > 1000, `${included.length} of ${vectors.length} vectors ran, ${failed.length} differ`);
  t.strictSame(failed.map(({ vector }) => vector.name).sort(), Object.values(differences).flat().sort());
});
