// Applies MutatingAdmissionPolicies to objects as they are written.
import { compileMutatingPolicyInStages, mutateByPolicy, type MutatingPolicy } from "@triarch/api";
import { failure, forbiddenRequest, type JsonObject, type MutableObject, StatusError } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue } from "../../request/pause.ts";
import { type AdmissionPlugin, type AdmissionRequest, rejectedName } from "../admission.ts";
import { changeWritten } from "../changed-object.ts";
import { admissionSubject } from "../subjects.ts";
import { compiledOnce, type PolicyOptions, PolicySource } from "./policy-source.ts";

const policyOf = compiledOnce(compileMutatingPolicyInStages);

export function mutatingPolicies(platform: Platform, options: PolicyOptions): AdmissionPlugin {
  const source = new PolicySource<MutatingPolicy>(platform, options, "mutatingadmissionpolicies", policyOf);
  const mutate = async (
    request: AdmissionRequest,
    next: MutableObject,
    old: JsonObject | undefined,
    isRepeated: boolean,
  ): Promise<boolean> => {
    const operation = old === undefined ? "CREATE" : "UPDATE";
    const problems: Problem[] = [];
    let isChanged = false;
    const pause = pauseWhenDue(platform);
    for (const call of await source.callsFor(admissionSubject(operation, request, next, old))) {
      await pause();
      const { policy, binding } = call;
      if (isRepeated && !policy.isRepeated) continue;
      const reject = (why: string, reason: Problem["reason"]): void => {
        const by =
          binding === undefined ? `policy "${policy.name}"` : `policy '${policy.name}' with binding '${binding}'`;
        if (!policy.ignoresErrors) problems.push({ message: `${by} denied request: ${why}`, reason });
      };
      if ("problem" in call) {
        reject(call.problem, "Forbidden");
        continue;
      }
      const { resource } = call.input;
      const isOther = await source.evaluate((mayDo) =>
        changeWritten(request, next, resource, (shown) => {
          // Policies before this one may have changed the object.
          const subject = { ...call.input.subject, object: shown };
          const made = mutateByPolicy(policy, { ...call.input, subject, mayDo });
          if (typeof made === "object") return made;
          reject(made, "Invalid");
          return shown;
        }),
      );
      if (isOther) isChanged = true;
    }
    if (problems.length > 0) throw new StatusError(denial(request, next, problems));
    return isChanged;
  };
  return { name: "MutatingAdmissionPolicy", mutate };
}

interface Problem {
  readonly message: string;
  readonly reason: "Forbidden" | "Invalid";
}

/** The first problem becomes the message, and all are listed as causes. */
function denial(
  request: AdmissionRequest,
  object: JsonObject,
  problems: readonly Problem[],
): ReturnType<typeof failure> {
  const { details } = forbiddenRequest(request.resource, rejectedName(request, object), "");
  const [first] = problems;
  const causes = problems.map(({ message }) => ({ message }));
  return failure(403, first?.reason, first?.message ?? "", { ...details, causes });
}
