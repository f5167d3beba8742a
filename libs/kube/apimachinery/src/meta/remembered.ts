// What clients write repeats: the same amounts, names and images in every pod of a workload. A pure function whose answer
// costs more than a look into a map can remember its answers.

/**
 * `answer` with a memory. Answers are shared, so they must not be changed; what throws is not remembered.
 * @param textsMax texts remembered; past it all are forgotten and the memory starts anew
 * @param textLengthMax longer texts are not remembered
 */
export function remembered<T>(textsMax: number, answer: (text: string) => T, textLengthMax = 64): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => {
    const found = known.get(text);
    if (found !== undefined) return found;
    const made = answer(text);
    if (text.length > textLengthMax) return made;
    if (known.size >= textsMax) known.clear();
    known.set(text, made);
    return made;
  };
}
