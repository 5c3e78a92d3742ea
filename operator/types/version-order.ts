/** Checks whether a version, such as 3.5.21, is at least `minimum`. */
export function isVersionAtLeast(version: string, minimum: string): boolean {
  return version.localeCompare(minimum, "en", { numeric: true }) >= 0;
}
