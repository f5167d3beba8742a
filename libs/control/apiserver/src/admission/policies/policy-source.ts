// Finds the policies that match a request, with their bindings and parameters.
import {
  type AdmissionSubject,
  type CommonPolicy,
  type ExpressionInput,
  matchedResource,
  type Stages,
} from "@triarch/api";
import { type JsonObject, typed, type ValidatingAdmissionPolicyBinding } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { CheckSource } from "../../identity/pending-decisions.ts";
import { pauseWhenDue, runStages } from "../../request/pause.ts";
import type { Configured } from "../configured.ts";
import type { NamespaceLookup } from "../namespace-lookup.ts";
import type { ConfiguredObject, StaticObjects } from "../static-objects.ts";
import { configuresAdmission, namespaceOfSubject, type SubjectNamespace } from "../subjects.ts";
import { type CollectParams, type ParamSource, PolicyConfigurationError } from "./policy-params.ts";

export interface PolicyOptions {
  readonly configured: Configured;
  readonly namespaces: NamespaceLookup;
  readonly authorizer: CheckSource;
  readonly params: ParamSource;
  readonly staticObjects?: StaticObjects | undefined;
}

/** A policy to evaluate, or the reason why it cannot be evaluated. */
export type PolicyCall<P> = {
  readonly policy: P;
  /** Undefined if the policy itself is misconfigured. */
  readonly binding: string | undefined;
  /** The `validationActions` of a validating policy's binding. */
  readonly actions: readonly string[];
} & ({ readonly input: Omit<ExpressionInput, "mayDo"> } | { readonly problem: string });

type Kinds = "validatingadmissionpolicies" | "mutatingadmissionpolicies";

type PolicyOf<P> = (item: ConfiguredObject, pause: () => Promise<void> | undefined) => Promise<P>;

/** Compiles each version of a policy once. */
export function compiledOnce<P>(compile: (policy: JsonObject) => Stages<P>): PolicyOf<P> {
  const compiled = new WeakMap<ConfiguredObject, Promise<P>>();
  return (item, pause) => {
    const made = compiled.get(item) ?? runStages(compile(item.object()), pause);
    compiled.set(item, made);
    return made;
  };
}

export class PolicySource<P extends CommonPolicy> {
  readonly #platform: Platform;
  readonly #options: PolicyOptions;
  readonly #policyOf: PolicyOf<P>;
  readonly #kinds: Kinds;
  readonly #bindingKinds: string;

  constructor(platform: Platform, options: PolicyOptions, kinds: Kinds, policyOf: PolicyOf<P>) {
    this.#platform = platform;
    this.#options = options;
    this.#policyOf = policyOf;
    this.#kinds = kinds;
    this.#bindingKinds = kinds.replace("policies", "policybindings");
  }

  /** Returns the calls of static policies, then the others, each sorted by policy name. Nearly free if there are no policies. */
  async callsFor(subject: AdmissionSubject): Promise<readonly PolicyCall<P>[]> {
    const { staticObjects, configured } = this.#options;
    // A binding of the API never binds a static policy, nor the reverse.
    const staticCalls =
      staticObjects === undefined
        ? []
        : await this.#callsAmong(staticObjects(this.#kinds), staticObjects(this.#bindingKinds), subject);
    const policies = configuresAdmission(subject) ? [] : await configured(this.#kinds);
    if (policies.length === 0) return staticCalls;
    return [...staticCalls, ...(await this.#callsAmong(policies, await configured(this.#bindingKinds), subject))];
  }

  async #callsAmong(
    policies: readonly ConfiguredObject[],
    allBindings: readonly ConfiguredObject[],
    subject: AdmissionSubject,
  ): Promise<readonly PolicyCall<P>[]> {
    if (policies.length === 0) return [];
    const bindings = allBindings.map((item) => typed<ValidatingAdmissionPolicyBinding>(item.object()));
    const namespace = await namespaceOfSubject(subject, this.#options.namespaces);
    const calls: PolicyCall<P>[] = [];
    const pause = pauseWhenDue(this.#platform);
    for (const item of policies) {
      const own = bindings.filter(({ spec }) => spec?.policyName === item.name);
      if (own.length > 0)
        calls.push(...(await this.#callsOf(await this.#policyOf(item, pause), own, subject, namespace)));
    }
    return calls;
  }

  /** Runs an evaluation that may use `authorizer`. It is repeated if that has to wait for a webhook. */
  evaluate<T>(work: (mayDo: ExpressionInput["mayDo"]) => T | Promise<T>): Promise<T> {
    return this.#options.authorizer.withAuthorizer((checks) => work((user, question) => checks.allows(user, question)));
  }

  async #callsOf(
    policy: P,
    bindings: readonly ValidatingAdmissionPolicyBinding[],
    subject: AdmissionSubject,
    namespace: SubjectNamespace,
  ): Promise<readonly PolicyCall<P>[]> {
    const resource = matchedResource(policy.criteria, subject, namespace.labels);
    if (resource === undefined) return [];
    const unusable = (error: unknown, binding?: string): readonly PolicyCall<P>[] => {
      if (!(error instanceof PolicyConfigurationError)) throw error;
      const problem = `failed to configure ${binding === undefined ? "policy" : "binding"}: ${error.message}`;
      return policy.ignoresErrors ? [] : [{ policy, binding, actions: [], problem }];
    };
    let collectParams: CollectParams | undefined;
    try {
      if (policy.paramKind !== undefined) collectParams = await this.#options.params(policy.paramKind);
    } catch (error) {
      return unusable(error);
    }
    const calls: PolicyCall<P>[] = [];
    for (const { metadata, spec } of bindings) {
      const { matchResources = {}, paramRef, validationActions: actions = [] } = spec ?? {};
      const binding = metadata?.name ?? "";
      if (matchedResource(matchResources, subject, namespace.labels) === undefined) continue;
      try {
        const found = (await collectParams?.(paramRef, subject.namespace)) ?? [undefined];
        const common = { subject, resource, namespaceObject: namespace.object, variables: policy.variables };
        calls.push(...found.map((params) => ({ policy, binding, actions, input: { ...common, params } })));
      } catch (error) {
        calls.push(...unusable(error, binding));
      }
    }
    return calls;
  }
}
