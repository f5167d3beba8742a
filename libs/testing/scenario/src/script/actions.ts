import { checkActions } from "./check-actions.ts";
import { faultActions } from "./fault-actions.ts";
import { hostActions } from "./host-actions.ts";
import type { Act } from "./words.ts";

const actions = new Map(Object.entries({ ...hostActions, ...faultActions, ...checkActions }));

export function actionOf(name: string): Act {
  const action = actions.get(name);
  if (action !== undefined) return action;
  throw new Error(`"${name}" is no action; use \`HOST$ COMMAND\` or ${[...actions.keys()].join(", ")}`);
}
