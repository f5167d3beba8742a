// The released signatures, in which the platform is optional (ADR 22).
import { withSeparateOptions } from "@triarch/platform";
import * as strict from "../internal.ts";

export const readYamlFile = withSeparateOptions(strict.readYamlFile);
