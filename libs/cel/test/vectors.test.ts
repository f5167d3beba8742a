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
  "integers and doubles are compared exactly, without rounding": [
    "not_lt_dyn_int_big_lossy_double",
    "not_gt_dyn_big_double_int",
    "lte_dyn_big_double_int",
    "gte_dyn_int_big_lossy_double",
  ],
  "`dyn` is an identifier, and `type` and `optional_type` are not": [
    "dyn_no_denotation",
    "type_denotation",
    "type_type",
    "type",
  ],
  "selecting a field of an optional scalar gives none": ["map_null_entry_no_such_key", "map_present_key_invalid_field"],
  "searching past the end of a string gives -1": ["indexof_out_of_range", "lastindexof_out_of_range"],
  "trim() uses JavaScript's set of white space": ["unicode_space_chars_1", "unicode_no_trim"],
  "%f rounds a tie away from zero": ["format_%f_halfway_truncate_to_nearest_even"],
  "timestamp() accepts the year 0": ["from_string_under"],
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
