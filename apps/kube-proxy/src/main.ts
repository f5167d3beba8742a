// kube-proxy: one process per node, and one with `--host` on each other host that must reach pods and Services.
import { runComponent } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";
import { proxyCommand } from "./flags.ts";
import { runProxy } from "./run-proxy.ts";

manageThreadMemory();
await runComponent(proxyCommand(), runProxy, { platform: systemPlatform });
