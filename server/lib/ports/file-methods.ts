import type { DiskFile } from "./disk.ts";

/** Returns a file's methods as a plain object, so that a wrapper can spread it and override some of them. */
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
