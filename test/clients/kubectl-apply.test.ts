// kubectl 1.34 against `triarch api`: commands that change whole objects.
import { findKubectl } from "../../tools/test/client-programs.ts";
import { top } from "../support/cluster.ts";
import * as apply from "./suites/kubectl-apply.ts";
import * as custom from "./suites/kubectl-custom.ts";
import { onKubectl } from "./suites/kubectl-steps.ts";

onKubectl("kubectl that changes whole objects", await findKubectl(top), { ...apply, ...custom });
