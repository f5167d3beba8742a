/** Like `Promise.all`, for the fields of an object. */
export async function allOf<T extends object>(promises: { readonly [Key in keyof T]: Promise<T[Key]> }): Promise<T> {
  const values = await Promise.all(Object.values(promises));
  return Object.fromEntries(Object.keys(promises).map((key, index) => [key, values[index]])) as T;
}
