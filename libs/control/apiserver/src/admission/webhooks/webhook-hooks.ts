// Lists the webhooks of all configurations in call order: static ones first, each by configuration name, then by position.
import { type AdmissionSubject, compileConditions, type MatchCriteria, type NamedExpression } from "@triarch/api";
import { type MutatingWebhook, typed, type ValidatingWebhookConfiguration } from "@triarch/apimachinery";
import type { Configured } from "../configured.ts";
import type { ConfiguredObject, StaticObjects } from "../static-objects.ts";
import { configuresAdmission } from "../subjects.ts";

/** Validating webhooks use the mutating type too; they never return a patch. */
export interface Hook {
  readonly configuration: string;
  readonly webhook: MutatingWebhook;
  readonly criteria: MatchCriteria;
  readonly conditions: readonly NamedExpression[];
}

export interface HookOptions {
  readonly configured: Configured;
  readonly staticObjects?: StaticObjects | undefined;
}

type Configurations = "validatingwebhookconfigurations" | "mutatingwebhookconfigurations";

const compiled = new WeakMap<ConfiguredObject, readonly Hook[]>();

export function hookSource(
  { configured, staticObjects }: HookOptions,
  configurations: Configurations,
): (subject: AdmissionSubject) => Promise<readonly Hook[]> {
  return async (subject) => {
    const stored = configuresAdmission(subject) ? [] : await configured(configurations);
    return [...(staticObjects?.(configurations) ?? []), ...stored].flatMap(hooksOf);
  };
}

/** Compiled once for each version of a configuration. */
function hooksOf(item: ConfiguredObject): readonly Hook[] {
  const known = compiled.get(item);
  if (known !== undefined) return known;
  const { webhooks = [] } = typed<ValidatingWebhookConfiguration>(item.object());
  // A webhook without rules matches nothing.
  const withRules = webhooks.filter(({ rules = [] }) => rules.length > 0);
  const hooks = withRules.map((webhook): Hook => ({
    configuration: item.name,
    webhook,
    criteria: { ...webhook, resourceRules: webhook.rules ?? [] },
    conditions: compileConditions(webhook.matchConditions ?? [], false),
  }));
  compiled.set(item, hooks);
  return hooks;
}
