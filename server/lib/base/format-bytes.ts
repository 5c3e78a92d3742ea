/** Formats a size, such as `1.5 MiB`. */
export function formatBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${String(Number((bytes / 1024 ** power).toFixed(1)))} ${units[power] ?? ""}`;
}
