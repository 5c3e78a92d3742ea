import type { ReservedSpace } from "#/server/storage/disk/reserved-space.ts";
import type { MemberStoreOptions } from "#/server/storage/leveldb/leveldown-store.ts";

/** Returns the options of a member's store, with a reserve that holds nothing and a log that is kept in `lines`. */
export function memberStoreOptions(overrides: Partial<MemberStoreOptions> = {}) {
  const lines: { readonly level: string; readonly message: string; readonly fields: unknown }[] = [];
  const log = (level: string) => (message: string, fields?: unknown) => void lines.push({ level, message, fields });
  return {
    reservedSpace: {
      ensureReserved: async () => true,
      release: async () => {},
      reserve: () => {},
    } as unknown as ReservedSpace,
    onUnreadable: () => {},
    logger: { debug: log("debug"), info: log("info"), warn: log("warn"), error: log("error") },
    lines,
    ...overrides,
  };
}
