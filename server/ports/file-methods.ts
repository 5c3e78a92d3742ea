import type { DiskFile } from "./disk.ts";

/** A file as a plain object, for a wrapper that replaces some of its methods. */
export function fileMethods(file: DiskFile): DiskFile {
  return {
    path: file.path,
    write: (buffers, position) => file.write(buffers, position),
    writeSynced: (bytes, position) => file.writeSynced(bytes, position),
    read: (position, length, into) => file.read(position, length, into),
    datasync: () => file.datasync(),
    size: () => file.size(),
    allocate: (size) => file.allocate(size),
    fillHole: (position, length) => file.fillHole(position, length),
    truncate: (size) => file.truncate(size),
    close: () => file.close(),
  };
}
