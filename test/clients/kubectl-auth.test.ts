// kubectl 1.34 against `triarch api`: authorization, tokens, certificates, configuration.
import { findKubectl } from "../../tools/test/client-programs.ts";
import { top } from "../support/cluster.ts";
import * as auth from "./suites/kubectl-auth.ts";
import * as certificates from "./suites/kubectl-certificates.ts";
import { onKubectl } from "./suites/kubectl-steps.ts";

onKubectl("kubectl and permissions", await findKubectl(top), { ...auth, ...certificates });
