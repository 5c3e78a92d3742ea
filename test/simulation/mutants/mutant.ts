/** A small patch that breaks one safety rule, and the tests that must notice it. */
export interface Mutant {
  readonly name: string;
  /** The rule that the patch breaks. */
  readonly rule: string;
  /** The path from the repository's root. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** A file or folder of `npm test`, or a long simulation, in which at least one test must fail. */
  readonly tests: string;
}

/** Returns the patched source. Throws unless the patch applies exactly once. */
export function mutate(source: string, { name, file, find, replace }: Mutant): string {
  const parts = source.split(find);
  if (parts.length !== 2)
    throw new Error(
      `${file} has the text of the mutant ${name} ${parts.length - 1} times; update it in test/simulation/mutants/lists`,
    );
  return parts.join(replace);
}
