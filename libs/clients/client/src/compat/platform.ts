// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const createKubeClient = withDefaultPlatform(strict.createKubeClient);
export const kubeClientFromFile = withDefaultPlatform(strict.kubeClientFromFile);
export const loadKubeconfig = withDefaultPlatform(strict.loadKubeconfig);
export const parseKubeconfig = withDefaultPlatform(strict.parseKubeconfig);
export const readKubeconfig = withDefaultPlatform(strict.readKubeconfig);
export const startKubeconfigRelay = withDefaultPlatform(strict.startKubeconfigRelay);
export const startRelay = withDefaultPlatform(strict.startRelay);
