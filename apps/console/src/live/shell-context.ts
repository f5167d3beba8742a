// What every view needs of the page around it.
import { createContext, use } from "react";
import type { Action, CommandContext, Job, Overview } from "@triarch/console-model";
import type { Live } from "./use-topic.ts";

export interface Shell {
  readonly overview: Live<Overview>;
  readonly commands: CommandContext | undefined;
  readonly jobs: readonly Job[];
  /** Opens the dialog that describes an action and starts it. */
  readonly propose: (action: Action) => void;
}

export const ShellContext = createContext<Shell>({
  overview: {},
  commands: undefined,
  jobs: [],
  propose: () => undefined,
});

export function useShell(): Shell {
  return use(ShellContext);
}

/** @returns why the user cannot run `triarch` commands, or undefined if they can */
export function useAdministratorDenial(): string | undefined {
  return useShell().overview.value?.isAdministrator === true ? undefined : "This needs an administrator's credentials";
}
