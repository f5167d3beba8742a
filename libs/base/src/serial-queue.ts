/**
 * Returns a function that runs tasks one at a time, in the order of the calls. A failure reaches only its own caller.
 * The queue has no bound of its own: callers bound how many of them wait.
 */
export function serialQueue(): <T>(task: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (task) => {
    const result = last.then(task);
    last = result.catch(() => undefined);
    return result;
  };
}
