import type { SurvivingRow } from "../backend/damaged-rows.ts";
import type { StoreRow } from "../backend/store.ts";
import { decodePointer, isPointerRow } from "../backend/value-pointer.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { RangeReader } from "../../lib/ports/range-reader.ts";
import { valueFilePath } from "./value-file-options.ts";

/** Reads the records of rows from a folder whose value files may be damaged. It changes nothing in the folder. */
export function readSurvivingRecords(
  reader: RangeReader,
  folder: string,
  rows: readonly StoreRow[],
): Promise<readonly SurvivingRow[]> {
  return Promise.all(
    rows.map(async ([key, row]): Promise<SurvivingRow> => {
      if (!isPointerRow(key, row)) return { key, value: row };
      const { file, offset, length, crc } = decodePointer(row);
      const [value = new Uint8Array()] = await reader
        .read([{ path: valueFilePath(folder, file), position: offset, length }])
        .catch((error: unknown) => {
          if (error instanceof DiskError && error.code === "ENOENT") return [];
          throw error;
        });
      return value.length === length && crc32c(value) === crc ? { key, value } : { key, value, expectedCrc: crc };
    }),
  );
}
