/** Whether a version, such as 3.5.21, is at least `least`. */
export function isAtLeast(version: string, least: string): boolean {
  return version.localeCompare(least, "en", { numeric: true }) >= 0;
}
