/** Formats a time as metav1.MicroTime does: RFC 3339 in UTC with six fractional digits. */
export function microTime(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/Z$/, "000Z");
}
