// The annotations of an Ingress that the built-in Traefik ignores, or for which it does not serve the Ingress.
import {
  ignoredByNginxClass,
  type Ingress,
  ingressClassOf,
  isSupportedByNginxClass,
  nginxAnnotations,
  nginxClass,
  nginxRestrictionLabel,
  nginxRestrictions,
} from "@triarch/apimachinery";
import { patienceMs, type Notice, type Surroundings } from "./notice.ts";

const afterMs = patienceMs.apply;

export function* ingressAnnotationNotices(ingress: Ingress, cluster: Surroundings): Generator<Notice> {
  // Only the built-in ingress has this class.
  if (!cluster.ingressClasses().includes(nginxClass)) return;
  const { annotations = {}, labels = {} } = ingress.metadata ?? {};
  const className = ingressClassOf(ingress) ?? "traefik";
  if (className === nginxClass) yield* ignored(ignoredByNginxClass(annotations), className, "remove them");
  if (className !== "traefik") return;
  const restrictions = nginxRestrictionLabel in labels ? nginxRestrictions(annotations) : [];
  if (restrictions.length > 0) {
    const message = `The Ingress is not served, because the class traefik does not enforce ${restrictions.join(", ")}: ${remedyFor(restrictions)}`;
    yield { reason: "RestrictionNotEnforced", message, afterMs };
  }
  const others = nginxAnnotations(annotations).filter((key) => !restrictions.includes(key));
  yield* ignored(others, className, remedyFor(others));
}

function* ignored(keys: readonly string[], className: string, remedy: string): Generator<Notice> {
  if (keys.length === 0) return;
  const message = `The class ${className} ignores the annotations ${keys.join(", ")}: ${remedy}`;
  yield { reason: "AnnotationsIgnored", message, afterMs };
}

function remedyFor(keys: readonly string[]): string {
  const replace = "replace them with Traefik's Middlewares or TLSOptions";
  return keys.every(isSupportedByNginxClass) ? `set spec.ingressClassName to ${nginxClass}, or ${replace}` : replace;
}
