import type { SupervisorOptions as WithLoggerOrSay } from "../control/supervisor.ts";

/** As released: it has `say`, and a caller's interface can extend it, which a union does not allow. */
export type SupervisorOptions = Extract<WithLoggerOrSay, { readonly say: unknown }>;
