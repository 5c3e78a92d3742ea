/** Decodes one value of a Secret's `data`. Returns undefined if the key is missing. */
export function secretBytes(
  data: Readonly<Partial<Record<string, string>>> | undefined,
  key: string,
): Buffer | undefined {
  const value = data?.[key];
  return value === undefined ? undefined : Buffer.from(value, "base64");
}
