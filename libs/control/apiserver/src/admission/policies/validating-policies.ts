// Evaluates ValidatingAdmissionPolicies. A policy applies to the writes that its bindings match, once per parameter
// object. The binding also selects what a failure causes: a denial, a warning or an audit annotation.
import {
  type AdmissionSubject,
  type CompiledPolicy,
  compilePolicyInStages,
  evaluatePolicy,
  type PolicyFailure,
  type PolicyVerdict,
} from "@triarch/api";
import { failure, forbiddenRequest, type JsonObject, StatusError } from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue, runStages } from "../../request/pause.ts";
import type { AdmissionPlugin, AdmissionRequest } from "../admission.ts";
import { admissionSubject } from "../subjects.ts";
import { compiledOnce, type PolicyOptions, PolicySource } from "./policy-source.ts";

const annotationBytesMax = 10 * 1024;
/** Maximum failures of one request that are recorded in the audit log. */
const reportedFailuresMax = 50;
const failuresAnnotation = "validation.policy.admission.k8s.io/validation_failure";
const codes: Readonly<Record<string, number>> = lookupTable({
  Forbidden: 403,
  Unauthorized: 401,
  RequestEntityTooLarge: 413,
});

/** A reason to deny the request, and its source. */
interface Denial {
  readonly policy: string;
  /** Undefined if the policy itself is misconfigured. */
  readonly binding: string | undefined;
  readonly message: string;
  readonly reason: string;
}

const policyOf = compiledOnce(compilePolicyInStages);

export function validatingPolicies(platform: Platform, options: PolicyOptions): AdmissionPlugin {
  const source = new PolicySource<CompiledPolicy>(platform, options, "validatingadmissionpolicies", policyOf);
  /** @throws StatusError with the reason of the first denial; 422 by default */
  const validate = async (request: AdmissionRequest, subject: AdmissionSubject): Promise<void> => {
    const calls = await source.callsFor(subject);
    if (calls.length === 0) return;
    const report = new Report(request);
    const pause = pauseWhenDue(platform);
    for (const call of calls) {
      await pause();
      const { policy, binding, actions } = call;
      if ("problem" in call) report.deny({ policy: policy.name, binding, message: call.problem, reason: "" });
      else
        report.add(
          { policy: policy.name, binding: binding ?? "", actions },
          await source.evaluate((mayDo) => runStages(evaluatePolicy(policy, { ...call.input, mayDo }), pause)),
        );
    }
    report.end(request, subject);
  };
  return {
    name: "ValidatingAdmissionPolicy",
    validateCreate: (request) => validate(request, admissionSubject("CREATE", request, request.object, undefined)),
    validateUpdate: (request, next, old) => validate(request, admissionSubject("UPDATE", request, next, old)),
    admitDelete: (request, old) => validate(request, admissionSubject("DELETE", request, undefined, old)),
    admitConnect: (request, options) => validate(request, admissionSubject("CONNECT", request, options, undefined)),
  };
}

interface Source {
  readonly policy: string;
  readonly binding: string;
  readonly actions: readonly string[];
}

/** Collects the results of all policies for one request, and applies each binding's actions. */
class Report {
  readonly #request: AdmissionRequest;
  readonly #denials: Denial[] = [];
  readonly #audited: JsonObject[] = [];
  readonly #annotations = new Map<string, Set<string>>();

  constructor(request: AdmissionRequest) {
    this.#request = request;
  }

  deny(denial: Denial): void {
    this.#denials.push(denial);
  }

  add(source: Source, { failures, annotations, annotationErrors }: PolicyVerdict): void {
    for (const found of failures) for (const action of source.actions) this.#act(action, source, found);
    const { policy, binding } = source;
    for (const message of annotationErrors) this.deny({ policy, binding, message, reason: "" });
    for (const [key, value] of annotations) {
      const name = `${policy}/${key}`;
      const known = this.#annotations.get(name) ?? new Set();
      this.#annotations.set(name, known.add(value.slice(0, annotationBytesMax)));
    }
  }

  #act(action: string, { policy, binding, actions }: Source, { index, message, reason }: PolicyFailure): void {
    switch (action) {
      case "Deny":
        this.deny({ policy, binding, message, reason });
        break;
      case "Warn":
        this.#request.warnings?.push(
          `Validation failed for ValidatingAdmissionPolicy '${policy}' with binding '${binding}': ${message}`,
        );
        break;
      default:
        this.#audited.push({ message, policy, binding, expressionIndex: index, validationActions: actions });
    }
  }

  /** @throws StatusError */
  end({ resource, auditAnnotations }: AdmissionRequest, { name }: AdmissionSubject): void {
    for (const [key, values] of this.#annotations) auditAnnotations?.set(key, [...values].join(", "));
    if (this.#audited.length > 0) {
      auditAnnotations?.set(failuresAnnotation, JSON.stringify(this.#audited.slice(0, reportedFailuresMax)));
    }
    const [first] = this.#denials;
    if (first === undefined) return;
    const by = first.binding === undefined ? "" : ` with binding '${first.binding}'`;
    const message = `ValidatingAdmissionPolicy '${first.policy}'${by} denied request: ${first.message}`;
    const { message: whole, details } = forbiddenRequest(resource, name, message);
    const reason = first.reason === "" ? "Invalid" : first.reason;
    throw new StatusError(failure(codes[reason] ?? 422, reason, whole, { ...details, causes: [{ message }] }));
  }
}
