import type { Disk } from "#/server/lib/ports/disk.ts";
import type { FileRange, RangeReader } from "#/server/lib/ports/range-reader.ts";

/**
 * A range reader on any `Disk`. It opens the file for every range, so a read fails as soon as its file has been
 * removed.
 */
export function diskRangeReader(disk: Disk): RangeReader {
  const read = async ({ path, position, length }: FileRange): Promise<Uint8Array> => {
    const file = await disk.open(path, "read");
    try {
      return await file.read(position, length);
    } finally {
      await file.close();
    }
  };
  return {
    read: (ranges) => Promise.all(ranges.map(read)),
    closeFile: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
}
