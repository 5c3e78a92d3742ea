import type { Disk } from "#/server/lib/ports/disk.ts";
import type { RangeReader } from "#/server/lib/ports/range-reader.ts";
import { concatBytes } from "#/server/lib/base/bytes.ts";

/**
 * A range reader on any `Disk`. It opens the file for every range, so a read fails as soon as its file has been
 * removed.
 */
export function diskRangeReader(disk: Disk): RangeReader {
  const readRange = async (path: string, position: number, length: number): Promise<Uint8Array> => {
    const file = await disk.open(path, "read");
    try {
      const bytes = new Uint8Array(length);
      bytes.set(await file.read(position, length));
      return bytes;
    } finally {
      await file.close();
    }
  };
  return {
    async read(ranges, pathOf) {
      const reads: Promise<Uint8Array>[] = [];
      for (let at = 0; at < ranges.length; at += 3) {
        const [file = 0, position = 0, length = 0] = ranges.slice(at, at + 3);
        reads.push(readRange(pathOf(file), position, length));
      }
      return concatBytes(await Promise.all(reads));
    },
    closeFile: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
}
