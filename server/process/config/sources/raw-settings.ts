/** The unparsed values that the user set, keyed by the flag name that the user wrote. That name may be an alias. */
export type RawSettings = ReadonlyMap<string, string>;

/**
 * Records a flag's value. A later value replaces an earlier one, except that feature gates accumulate: `--feature-gates
 * A=true --feature-gates B=true` enables both.
 */
export function addRawSetting(rawSettings: Map<string, string>, name: string, text: string): void {
  const previous = rawSettings.get(name);
  rawSettings.set(name, name === "feature-gates" && previous !== undefined ? `${previous},${text}` : text);
}
