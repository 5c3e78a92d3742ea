const UNITS = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

/**
 * Formats a size with decimal units, such as `1.5 MB` or `20 kB`. Values below 10 get one decimal place, unless the
 * unit is bytes.
 */
export function formatByteSize(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.floor(Math.log(bytes) / Math.log(1000));
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : value.toFixed(0)} ${UNITS[power] ?? ""}`;
}
