import { runSession } from "./support/session.ts";

await runSession("pod-features");
