/** The end of the name of a table, a log or a value file. */
type Suffix = ".ldb" | ".log" | ".val";

/** Returns the path of a file in a store's folder. */
export function numberedPath(folder: string, number: number, suffix: Suffix): string {
  return `${folder}/${String(number).padStart(6, "0")}${suffix}`;
}

/** Returns the numbers of one kind of file among some names, in ascending order. */
export function fileNumbers(names: readonly string[], suffix: Suffix): readonly number[] {
  const numbers = names.filter((name) => name.endsWith(suffix)).map((name) => Number(name.slice(0, -suffix.length)));
  return numbers.filter(Number.isInteger).toSorted((a, b) => a - b);
}
