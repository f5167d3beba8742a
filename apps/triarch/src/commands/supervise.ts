// The hidden command that runs in the background of `up`.
import { runLocalSupervisor } from "@triarch/provision";

export function superviseCommand(planFile: string): Promise<void> {
  return runLocalSupervisor(planFile);
}
